#!/bin/sh
# add-packages.sh BASE.tar WHEELS OUT.tar: a layer with the packages of WHEELS, installed by the Python of the base and compiled for it.
# As root; in $TMPDIR, and in a mount namespace of its own, so that nothing stays mounted when it is killed.
set -eu
[ "${4:-}" = inside ] || exec unshare --mount --pid --fork --kill-child "$0" "$1" "$2" "$3" inside
root=$TMPDIR/root
mkdir "$root"
tar --extract --file "$1" --directory "$root"
mount -t proc proc "$root/proc"
cp -r "$2" "$root/tmp/wheels"
# Other versions than the base has are never asked for, so nothing there is replaced.
chroot "$root" /opt/jupyter/bin/python -m pip --isolated install --quiet --no-index --find-links /tmp/wheels --no-deps --no-cache-dir \
  --no-compile --ignore-installed --disable-pip-version-check --prefix /tmp/layer/opt/jupyter -r /tmp/wheels/requirements.txt
# The folder is read-only later. "unchecked-hash" does not mind times that change on the way through tar.
chroot "$root" /opt/jupyter/bin/python -m compileall -q -j 0 --invalidation-mode unchecked-hash -s /tmp/layer -p / \
  /tmp/layer/opt/jupyter/lib || true
tar --create --file "$3" --directory "$root/tmp/layer" --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner --mode=u+rwX,go=rX .
