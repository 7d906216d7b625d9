#!/usr/bin/env bash
# Runs the README's two commands in a clone of HEAD, as an ordinary user of a new Debian that has only this machine's
# rustup and Node.js, and prints how long they take. `cargo xtask ci clone` runs it.
#
# No Rust program links without a C compiler. So the first `cargo demo` must name the command that installs one, and after
# that command the second must start a cluster that fails a role over.
set -euo pipefail
here=$(dirname "$(realpath "${BASH_SOURCE[0]}")")
system=$("$here/new-debian.sh")
folder=$(mktemp -d)
trap 'rm -rf --one-file-system "$folder"' EXIT

git clone --quiet "$here/../.." "$folder/home/user/wolfden"
# The programs alone, without the crates and packages that they have downloaded.
mkdir -p "$folder"/opt/rust/{bin,lib}
cp -L "$(command -v rustup)" "$(command -v node)" "$folder/opt/rust/bin"
for tool in cargo cargo-clippy cargo-fmt rustc rustdoc rustfmt; do ln -s rustup "$folder/opt/rust/bin/$tool"; done
cp -r "$(dirname "$(realpath "$(command -v npm)")")/.." "$folder/opt/rust/lib/npm"
ln -s ../lib/npm/bin/npm-cli.js "$folder/opt/rust/bin/npm"

toolchain=$(rustc --print sysroot)
mkdir -p "$folder/home/user/.rustup/toolchains"
cp -r "$toolchain" "$folder/home/user/.rustup/toolchains"

cat >"$folder/home/user/readme-commands.sh" <<'SCRIPT'
# The build must not need protoc. The original protobuf-build would fail on this setting.
export PROTOC=/bin/false
cargo demo --port 0 >~/demo.log &
until grep -qs Ctrl-C ~/demo.log; do kill -0 $! && sleep 1 || exit 1; done
echo "figure: cargo demo printed its link after $SECONDS s"
# The simulator's build holds this lock until it ends.
log=web-ui/generated/simulator.log
if { exec 3<$log; } 2>/dev/null; then flock --shared 3; fi
test -s web-ui/dist/engine.wasm || { cat $log && exit 1; }
echo "figure: the lessons were available after $SECONDS s"
kill $! && wait $!
PATH=$PWD/target/debug:$PATH tests/release/smoke-test.sh failover
SECONDS=0
./test.sh
echo "figure: ./test.sh took $SECONDS s"
echo "figure: target holds $(du -sm target | cut -f1) MiB"
SCRIPT

# shellcheck disable=SC2016
"$here/enter-root.sh" "$system" "$folder" /etc/ssl:/etc/ssl -- bash -euc '
    useradd user
    chown -R user:user /home/user
    as_user() { HOME=/home/user USER=user setpriv --reuid user --regid user --init-groups "$@"; }
    cd /home/user/wolfden
    as_user rustup default "$0"

    # The official build of Node.js needs this library.
    apt-get update -qq
    apt-get install -qq --no-install-recommends libatomic1 >/dev/null

    if as_user cargo demo 2>/tmp/advice; then exit 1; fi
    grep -F "apt-get install build-essential" /tmp/advice || { cat /tmp/advice && exit 1; }
    apt-get install -qq --no-install-recommends build-essential >/dev/null
    as_user bash -eu ../readme-commands.sh' "${toolchain##*/}"
echo "A clone works on a new Debian."
