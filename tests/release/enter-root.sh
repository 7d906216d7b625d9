#!/usr/bin/env bash
# Runs a command as root of a throwaway system. Whatever it leaves running ends with it.
#
#     enter-root.sh SYSTEM FOLDER [SOURCE:TARGET]... -- COMMAND...
#
# SYSTEM is the root of a Debian: / or one from new-debian.sh. The command sees its /usr, /etc and /var, and each file or
# folder SOURCE at TARGET; none of them is changed. Its /root and /tmp are empty, and lie in the new folder FOLDER.
set -euo pipefail
if [[ $$ != 1 ]]; then
    exec unshare --mount --pid --fork --kill-child "$0" "$@"
fi
system=$1 root=$2
shift 2

umask 022
mkdir -p "$root"/{layers,dev,proc,sys,root,run,opt}
chmod 755 "$root"
mkdir -m 1777 "$root/tmp"
# pwsh finds no file unless / is a mount point.
mount --bind "$root" "$root"
mount -t tmpfs layers "$root/layers"
overlay() {
    local layer
    layer=$(mktemp -d -p "$root/layers")
    mkdir -p "$layer"/{upper,work} "$root/$2"
    mount -t overlay overlay -o "lowerdir=$1,upperdir=$layer/upper,workdir=$layer/work" "$root/$2"
}
for folder in usr etc var bin sbin lib lib64; do
    if [[ -L $system/$folder ]]; then
        cp -P "$system/$folder" "$root/$folder"
    elif [[ -d $system/$folder ]]; then
        overlay "$system/$folder" "$folder"
    fi
done
mount --rbind /dev "$root/dev"
mount --rbind /sys "$root/sys"
mount -t proc proc "$root/proc"
while [[ $1 != -- ]]; do
    if [[ -d ${1%:*} ]]; then overlay "${1%:*}" "${1##*:}"; else cp "${1%:*}" "$root/${1##*:}"; fi
    shift
done
shift
# Or every package with a manual page makes an index of all of them.
rm -f "$root/var/lib/man-db/auto-update"

# Of the environment, only what downloads need.
mapfile -t inherited < <(env | grep -iE '^([a-z]+_proxy|SSL_CERT_[A-Z]+|NODE_EXTRA_CA_CERTS)=')
exec env -i "${inherited[@]}" HOME=/root LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive \
    PATH=/opt/rust/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin chroot "$root" "$@"
