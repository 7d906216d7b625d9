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
        include:
          - { runner: ubuntu-24.04, image: "ubuntu:22.04" }
          - { runner: ubuntu-24.04-arm, image: "ubuntu:22.04" }
          - { runner: macos-latest, image: "" }
    runs-on: ${{ matrix.runner }}
    # Without an image, the job runs on the runner itself.
    container:
      image: ${{ matrix.image }}
      options: --init
    timeout-minutes: 90
    defaults:
      run:
        shell: bash
    steps:
      - name: Prepare the container
        if: runner.os == 'Linux'
        run: |
          apt-get update -qq
          DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends \
            build-essential ca-certificates curl git pkg-config procps python3 xz-utils zstd
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          curl --proto '=https' --fail --silent --show-error https://sh.rustup.rs | sh -s -- -y --default-toolchain none
          echo "$HOME/.cargo/bin" >>"$GITHUB_PATH"
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      - uses: Swatinem/rust-cache@v2
      - if: runner.os == 'Linux' && runner.arch == 'X64'
        run: apt-get install -qq --no-install-recommends gcc-mingw-w64-x86-64
      - run: cargo test --locked -p wolfden-os process_
      - run: cargo xtask dist
      - name: Smoke test
        run: |
          mkdir "$RUNNER_TEMP/wolfden"
          tar -xf target/dist/wolfden-*.tar.gz --strip-components 1 -C "$RUNNER_TEMP/wolfden"
          PATH=$RUNNER_TEMP/wolfden/bin:$PATH tests/release/smoke-test.sh
      - uses: actions/upload-artifact@v7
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
      - uses: actions/checkout@v7
      - run: docker build --file Containerfile --tag "wolfden:$ARCHITECTURE" .
      - name: Smoke test
        run: docker run --rm --cap-drop all --volume "$PWD/tests/release:/opt/release:ro" "wolfden:$ARCHITECTURE" /opt/release/smoke-test.sh
      - if: github.ref_type == 'tag'
        run: docker save --output "$ARCHITECTURE.tar" "wolfden:$ARCHITECTURE"
      - if: github.ref_type == 'tag'
        uses: actions/upload-artifact@v7
        with:
          name: image-${{ matrix.architecture }}
          path: ${{ matrix.architecture }}.tar
          retention-days: 1
