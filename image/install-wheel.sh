#!/bin/sh
# install-wheel.sh BASE.tar LAYER SOURCE…: builds the wheel of python/ from SOURCE…, and installs it into the folder LAYER, a copy of
# rootfs/. It uses the Python of the base and no network. Runs as root, in $TMPDIR. Its namespaces leave nothing behind if it is killed.
set -eu
[ $$ = 1 ] || exec unshare --mount --pid --fork --kill-child "$0" "$@"
base=$1 layer=$2
shift 2
root=$TMPDIR/root modules=/usr/lib/regent/python
mkdir -p "$root/build/python"
tar --extract --file "$base" --directory "$root"
mount -t proc proc "$root/proc"
cp -r "$@" "$root/build/python"
cp -a "$layer" "$root/build/rootfs"
run() { chroot "$root" env -i LANG=C.UTF-8 HOME=/tmp "$@"; }

run PYTHONPATH=/opt/build /opt/jupyter/bin/python -m pip --isolated install --quiet --no-index --no-deps --no-build-isolation \
  --no-cache-dir --no-compile --target $modules /build/python
mv "$root$modules/bin" "$root/usr/lib/regent/libexec"
# `pip freeze` in a notebook would list a distribution that no index has.
rm -r "$root$modules"/*.dist-info
# The folder is read-only later. "unchecked-hash" ignores the modification times, which packing the layer resets.
run /opt/jupyter/bin/python -m compileall -q --invalidation-mode unchecked-hash $modules
# After an upstream rename, an override or a patch would silently have no effect.
run PYTHONPATH=$modules /opt/jupyter/bin/python -B -m regent_jupyter.upstream.check
rm -r "${layer:?}$modules"
cp -r "$root/usr/lib/regent" "$layer/usr/lib"
