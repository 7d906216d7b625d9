#!/usr/bin/env bash
# Links the workspace and the project templates for macOS with zig. Nothing is run. `cargo xtask ci macos` calls it.
#
#     check-macos.sh PATH_OF_CLUSTER
set -euo pipefail
here=$(dirname "$(realpath "${BASH_SOURCE[0]}")")
cluster=$(realpath "${1:?name the program cluster}")
target=aarch64-apple-darwin
cd "$here/../.."
export CARGO_TARGET_DIR=$PWD/target/macos CARGO_INCREMENTAL=0

# Optimization would only cost time.
unoptimized=()
for package in wolfden-api wolfden-engine wolfden-sim wolfden-analysis clusreg raft ring; do
    unoptimized+=(--config "profile.dev.package.$package.opt-level=0")
done
cargo zigbuild --locked --workspace --lib --bins --examples --tests --keep-going --target $target \
    --config profile.dev.debug=false "${unoptimized[@]}"

# zig writes these files when a build script asks which compiler it is.
rm -f resapi-sys-mock/{,resutils/}a.o

# zig accepts options of the GNU linker that Apple's linker refuses, so check their effect.
resutils=$CARGO_TARGET_DIR/$target/debug/libresutils.dylib
for name in @rpath/libresutils.dylib @rpath/libclusapi.dylib @loader_path; do
    grep -qF $name "$resutils" || { echo "$resutils does not contain $name" >&2 && exit 1; }
done

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export XDG_DATA_HOME=$work/data
for language in c cpp rust; do
    mkdir "$work/$language" && cd "$work/$language"
    "$cluster" restype new Mail --lang $language >/dev/null
    cd mail
    if [[ $language == rust ]]; then
        cargo zigbuild --lib --tests --target $target
        library=$CARGO_TARGET_DIR/$target/debug/libmail.dylib
    else
        make MACOS=Darwin CC="zig cc -target aarch64-macos" CXX="zig c++ -target aarch64-macos"
        library=libmail.so
    fi
    # The command fails because this computer cannot load the library, but it describes the file.
    "$cluster" dll inspect "$library" >report || true
    grep Mach-O report
    grep -E 'xports.*Startup' report
done
echo "The workspace and the templates link for macOS."
