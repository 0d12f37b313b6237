#!/bin/sh
# container.sh ROOT SCENARIO STORAGE: runs the scenario in the unpacked node image, in its own namespaces. It writes only to STORAGE.
set -eu
[ $$ = 1 ] || exec unshare --mount --pid --uts --net --fork --kill-child sh "$0" "$@"
ip link set lo up
mount --bind "$1" "$1"
mount -o remount,bind,ro "$1"
mount -t proc proc "$1/proc"
mount --rbind /dev "$1/dev"
for folder in tmp run sys etc/regent; do mount -t tmpfs scratch "$1/$folder"; done
cp -r "$(dirname "$0")" "$1/run/checkpoint"
mkdir -m 755 "$3"
mount --bind "$3" "$1/mnt/regent"
install -d -o 1000 -g 1000 "$1/mnt/regent/share/home"
exec env -i PATH=/usr/sbin:/usr/bin LANG=C.UTF-8 chroot "$1" tini -- /opt/jupyter/bin/python -B -m run.checkpoint.scenarios "$2"
