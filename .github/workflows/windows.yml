# Runs the same experiments on Wolfden and on a one-node Windows cluster, and reports the differences in the job summary.
# The job `windows` has never run. See "Comparison with Windows" in docs/internals/testing.md.
name: Compare with Windows
on:
  workflow_dispatch:
    inputs:
      runner:
        description: The label of a disposable Windows Server runner
        default: windows-2022
permissions:
  contents: read
jobs:
  wolfden:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: rust:1.100-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/tools
      - uses: Swatinem/rust-cache@v2
      - name: Install Wine, MinGW and PowerShell
        run: |
          apt-get update -qq
          apt-get install -qq --no-install-recommends wine wine64 gcc-mingw-w64-x86-64 g++-mingw-w64-x86-64
          rustup target add x86_64-pc-windows-gnu
          micromamba create --quiet --yes --prefix /opt/powershell --channel conda-forge 'powershell>=7.6'
      - run: cargo xtask windows --release && cargo xtask install --root /usr/local
      - name: Build the DLLs
        run: |
          mkdir dlls
          compile() { x86_64-w64-mingw32-gcc -shared -static -O1 -I resapi-sys-mock/include tests/windows-comparison/probe.c "$@"; }
          compile -o dlls/probe.dll
          compile -o dlls/probe-ex.dll -DSTARTUP_EX
          cluster restype new Sample --dir "$RUNNER_TEMP"
          cp "$(cluster dll build "$RUNNER_TEMP/sample")" dlls/rust.dll
      - uses: actions/upload-artifact@v7
        with:
          name: dlls
          path: dlls
      - name: Record Wolfden
        run: |
          export PATH="$PATH:/opt/powershell/bin" XDG_STATE_HOME=/tmp/state
          cluster pwsh tests/windows-comparison/Record.ps1 -Dlls dlls -RustType Sample -Destination wolfden
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: wolfden
          path: wolfden

  windows:
    needs: wolfden
    runs-on: ${{ inputs.runner }}
    # Each experiment in which Windows differs may wait three minutes.
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
      - run: tests/windows-comparison/Record.ps1 -Dlls dlls -RustType Sample -Destination windows
        shell: powershell
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: windows
          path: windows
      - name: Report the differences
        if: ${{ !cancelled() }}
        run: tests/windows-comparison/Compare.ps1 -Windows windows/results.json -Wolfden wolfden/results.json >>$env:GITHUB_STEP_SUMMARY
        shell: pwsh
