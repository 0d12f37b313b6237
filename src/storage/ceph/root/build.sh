#!/bin/bash
# build.sh DEBIAN TARGET: fills TARGET with Ceph's programs, their libraries and their loader, from the packages unpacked in DEBIAN.
set -euo pipefail
debian=$1 target=$2 here=$(dirname "$0")
programs=(ceph-mon ceph-osd ceph-mds ceph-fuse ceph-bluestore-tool monmaptool)
loader=/usr/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2
for folder in bin lib lib64; do ln -sfn "usr/$folder" "$debian/$folder"; done

# preload.c depends on how this release's client answers requests.
version=$(chroot "$debian" ceph-fuse --version)
[[ $version == 'ceph version 20.'* ]] || { echo "Regent needs Ceph 20, but Debian has $version" >&2 && exit 1; }

cp "$here"/*.c "$debian/tmp"
compile() { TMPDIR=/tmp chroot "$debian" gcc -std=gnu23 -O2 -Wall -Werror -s "$@"; }
compile -shared -fPIC -I/usr/include/fuse3 -o /usr/bin/preload.so /tmp/preload.c
compile -o /usr/bin/ceph-command /tmp/command.c -lrados
compile -o /usr/bin/prove-mount /tmp/prove-mount.c

mkdir "$target/bin" "$target/lib"
for program in "${programs[@]}" ceph-command prove-mount; do
  cp "$debian/usr/bin/$program" "$target/bin"
  chroot "$debian" "$loader" --list "/usr/bin/$program"
done | awk '$2 == "=>" && $1 !~ /\// { print $3 }' | sort -u | while read -r library; do
  cp --dereference "$debian$library" "$target/lib"
done
cp "$debian/usr/bin/preload.so" "$target/lib"
cp "$debian$loader" "$target/lib/loader"
install "$here/run.sh" "$here/serve.sh" "$target"
echo "$version" >"$target/version"
