name: Test
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      arguments:
        description: The arguments of test.sh
        type: string
        default: --full
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    # The tests use Debian's packages, and make namespaces and mounts.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/tools
      - uses: Swatinem/rust-cache@v2
      - run: ./test.sh ${{ inputs.arguments || '--full' }}
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: test-report
          path: target/nextest/*/junit.xml
