#!/usr/bin/env bash
# Runs `cargo demo` in a clone of HEAD, on a new Debian with only this machine's rustup and Node.js. `cargo xtask ci clone`
# runs it. With --tests, `./test.sh` follows.
#
# No Rust program links without a C compiler. So the first `cargo demo` must name the command that installs one, and after
# that command the second must end in a running cluster with its dashboard.
set -euo pipefail
here=$(dirname "$(realpath "${BASH_SOURCE[0]}")")
system=$("$here/new-debian.sh")
folder=$(mktemp -d)
trap 'rm -rf --one-file-system "$folder"' EXIT

git clone --quiet "$here/../.." "$folder/root/wolfden"
# The programs alone, without the crates and packages that they have downloaded.
mkdir -p "$folder"/opt/rust/{bin,lib}
cp -L "$(command -v rustup)" "$(command -v node)" "$folder/opt/rust/bin"
for tool in cargo cargo-clippy cargo-fmt rustc rustdoc rustfmt; do ln -s rustup "$folder/opt/rust/bin/$tool"; done
cp -r "$(dirname "$(realpath "$(command -v npm)")")/.." "$folder/opt/rust/lib/npm"
ln -s ../lib/npm/bin/npm-cli.js "$folder/opt/rust/bin/npm"

# shellcheck disable=SC2016
"$here/enter-root.sh" "$system" "$folder" "$(rustup show home):/root/.rustup" /etc/ssl:/etc/ssl -- bash -euc '
    cd /root/wolfden
    if cargo demo 2>/tmp/advice; then exit 1; fi
    grep -F "apt-get install build-essential" /tmp/advice || { cat /tmp/advice && exit 1; }
    apt-get update -qq
    apt-get install -qq --no-install-recommends build-essential >/dev/null

    cargo demo --port 0 >/tmp/demo.log &
    until grep -qs Ctrl-C /tmp/demo.log; do kill -0 $! && sleep 1 || exit 1; done
    echo "figure: from a clean clone to the demo in $SECONDS s"
    kill $! && wait $!
    PATH=$PWD/target/debug:$PATH tests/release/first-session.sh
    [[ $0 != --tests ]] || ./test.sh' "${1:-bash}"
echo "A clone works on a new Debian."
