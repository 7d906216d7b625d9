#!/usr/bin/env bash
# Prints the folder that holds all of this machine's pwsh: that of Microsoft's package, or a conda environment.
set -euo pipefail
# shellcheck disable=SC2016
home=$(realpath "$(pwsh -NoProfile -Command '$PSHOME')")
if [[ -d $home/../conda-meta ]]; then dirname "$home"; else echo "$home"; fi
