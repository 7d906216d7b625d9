# Builds the packages and the container image on each platform, and runs the smoke test with them.
name: Platforms
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  package:
    strategy:
      fail-fast: false
      # A package needs the C library of the system that builds it, or a newer one.
      matrix:
        runner: [ubuntu-22.04, ubuntu-22.04-arm, macos-latest]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      - uses: Swatinem/rust-cache@v2
      - if: runner.os == 'Linux' && runner.arch == 'X64'
        run: sudo apt-get update -qq && sudo apt-get install -qq --no-install-recommends gcc-mingw-w64-x86-64
      - run: cargo test --locked -p wolfden-os process_
      - run: cargo xtask dist
      - name: Smoke test
        run: |
          mkdir "$RUNNER_TEMP/wolfden"
          tar -xf target/dist/wolfden-*.tar.gz --strip-components 1 -C "$RUNNER_TEMP/wolfden"
          PATH=$RUNNER_TEMP/wolfden/bin:$PATH tests/release/smoke-test.sh
      - uses: actions/upload-artifact@v4
        with:
          name: package-${{ matrix.runner }}
          path: target/dist/wolfden*

  image:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: ubuntu-24.04, architecture: amd64 }
          - { runner: ubuntu-24.04-arm, architecture: arm64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    env:
      ARCHITECTURE: ${{ matrix.architecture }}
    steps:
      - uses: actions/checkout@v4
      - run: docker build --file Containerfile --tag "wolfden:$ARCHITECTURE" .
      - name: Smoke test
        run: docker run --rm --cap-drop all --volume "$PWD/tests/release:/opt/release:ro" "wolfden:$ARCHITECTURE" /opt/release/smoke-test.sh
      - if: github.ref_type == 'tag'
        run: docker save --output "$ARCHITECTURE.tar" "wolfden:$ARCHITECTURE"
      - if: github.ref_type == 'tag'
        uses: actions/upload-artifact@v4
        with:
          name: image-${{ matrix.architecture }}
          path: ${{ matrix.architecture }}.tar
          retention-days: 1
