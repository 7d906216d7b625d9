#!/usr/bin/env bash
# Tries a Debian package of Wolfden on a new Debian that has nothing else. `cargo xtask ci dist` runs it on a release build.
#
#     check-package.sh FILE.deb
#
# With only its Depends, the demo must run within five seconds. With its Recommends, as apt installs it by default, a
# type in C must fail over and pass the verifier. Debian has no PowerShell, so this machine's pwsh is lent for a session.
set -euo pipefail
here=$(dirname "$(realpath "${BASH_SOURCE[0]}")")
package=$(realpath "${1:?name a .deb, as cargo xtask dist makes one}")
system=$("$here/new-debian.sh")
pwsh=$("$here/pwsh-folder.sh")
folder=$(mktemp -d)
trap 'rm -rf --one-file-system "$folder"' EXIT

"$here/enter-root.sh" "$system" "$folder" "$package:/tmp/wolfden.deb" "$here:/opt/release" "$pwsh:/opt/pwsh" -- bash -euc '
    apt-get update -qq
    apt-get install -qq --no-install-recommends /tmp/wolfden.deb >/dev/null
    if command -v cc; then exit 1; fi
    /opt/release/first-session.sh --within 5
    apt-get purge -qq wolfden >/dev/null
    apt-get install -qq /tmp/wolfden.deb >/dev/null
    /opt/release/first-session.sh c verifier powershell'
echo "$package works on a new Debian."
