#!/usr/bin/env bash
# Builds the container image with podman, and uses it as docs/getting-started/containers.md describes. `cargo xtask ci image` calls it.
#
#     check-image.sh [IMAGE]
#
# With IMAGE, nothing is built. The base image comes from mmdebstrap and Node.js from this computer, so no registry is needed.
set -euo pipefail
here=$(dirname "$(realpath "${BASH_SOURCE[0]}")")
image=${1:-localhost/wolfden-test}

if (($# == 0)); then
    # The build trusts the same certificate authorities as this computer.
    podman image exists localhost/wolfden-base ||
        tar --create -C "$("$here/new-debian.sh" 13)" . -C / ./usr/local/share/ca-certificates |
        podman import --quiet --change ENV=PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin - localhost/wolfden-base
    tar --create -C "$(dirname "$(realpath "$(command -v node)")")/.." --transform 's,^,usr/local/,S' bin/{node,npm,npx} lib/node_modules/npm |
        podman import --quiet - localhost/wolfden-node
    podman build --isolation chroot --layers=false --build-arg BASE_IMAGE=localhost/wolfden-base \
        --build-arg NODE_IMAGE=localhost/wolfden-node --tag "$image" "$here/../.."
fi

if [[ -z ${WOLFDEN_IN_NAMESPACE-} ]]; then
    WOLFDEN_IN_NAMESPACE=1 exec unshare --mount "$0" "$image"
fi
# crun refuses to run on a system with both versions of control groups.
umount --quiet /sys/fs/cgroup/unified 2>/dev/null || true
# podman would raise these limits, which a confined root may not do.
run=(podman run --rm --cgroups=disabled --cap-drop=all --security-opt=no-new-privileges --ulimit=nofile=4096:4096 --ulimit=nproc=4096:4096)
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

echo "== the smoke test"
"${run[@]}" --network=none --volume "$here:/opt/release:ro" "$image" /opt/release/smoke-test.sh failover c verifier windows

echo "== types in a mounted folder, whose owner the image does not know"
chown 4321:4321 "$folder"
mounted=("${run[@]}" --user 4321:4321 --volume "$folder:/work")
"${mounted[@]}" --network=none "$image" sh -ec 'cluster restype new Mail --lang c; cluster restype new Shop'
"${mounted[@]}" --network=none "$image" make -C mail verify
# Cargo downloads crates.
"${mounted[@]}" --network=host "$image" sh -ec 'cd shop; cluster restype link; cargo test'

echo "== the demo, with a browser outside the container"
# In a new network namespace, the documented port is free. slirp4netns delivers to the container's own address, as Docker does.
# shellcheck disable=SC2016
here=$here unshare --net bash -euc '
    ip link set lo up
    container=$("$@")
    trap "podman stop $container" EXIT
    until link=$(podman logs "$container" | grep -o "http://.*token=.*"); do
        ((SECONDS < 120))
        sleep 1
    done
    node "$here/../../web-ui/e2e/published-port.mjs" "$link"
    ' bash "${run[@]}" --detach --network=slirp4netns:port_handler=slirp4netns --publish 127.0.0.1:7820:7820 "$image"
echo "$image works."
