#!/bin/sh
# container.sh ROOT SCRIPT STORAGE: runs a script of this folder in the unpacked node image, in new namespaces. Writes only to STORAGE.
set -eu
[ $$ = 1 ] || exec unshare --mount --pid --net --fork --kill-child sh "$0" "$@"
here=$(dirname "$0")
ip link set lo up
mount --bind "$1" "$1"
mount -o remount,bind,ro "$1"
mount -t proc proc "$1/proc"
mount --rbind /dev "$1/dev"
for folder in tmp run sys etc/regent; do mount -t tmpfs scratch "$1/$folder"; done
mkdir "$1/run/tests"
cp -r "$here"/*.py "$here/../../../../image/python/tests/support" "$here/../../../../image/python/tests/checkpoint" "$1/run/tests"
chmod -R a+rX "$1/run/tests"
mkdir -m 755 "$3"
mount --bind "$3" "$1/mnt/regent"
install -d -o 1000 -g 1000 "$1/mnt/regent/share/home"
exec env -i PATH=/usr/sbin:/usr/bin LANG=C.UTF-8 PYTHONPATH=/usr/lib/regent/python \
  chroot "$1" tini -- /opt/jupyter/bin/python -B "/run/tests/$2"
