#!/bin/sh
# from-debian.sh DIRECTORY: puts the pinned etcd, etcdctl and etcdutl of Debian 14 into DIRECTORY. They need glibc 2.34, so they
# also run on Debian 12 and 13. Runs as root and works in $TMPDIR. Update the version together with debian.sha256.
set -eu
version=3.5.30-2
here=$(cd "$(dirname "$0")" && pwd)
# The standalone packages satisfy dependencies that would otherwise download systemd.
root=$("$here/unpack.sh" forky "etcd-server=$version,etcd-client=$version,systemd-standalone-sysusers,systemd-standalone-tmpfiles")
cd "$root/usr/bin"
sha256sum --check --quiet "$here/debian.sha256"
mv etcd etcdctl etcdutl "$1"
