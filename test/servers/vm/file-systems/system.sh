#!/bin/sh
# system.sh OUT.tar VARIANT: builds a Debian 12 with its own kernel, and the servers and clients of NFS and CephFS.
set -eu

packages='busybox-static ceph-fuse ceph-mds ceph-mon ceph-osd git iproute2 kmod linux-image-amd64 mount nfs-kernel-server procps python3'

# The guest gets a smaller initramfs from boot.sh.
export INITRD=No
# The namespaces ensure that an interrupted build leaves no mount and no process.
exec unshare --mount --pid --fork --kill-child --mount-proc \
  mmdebstrap --mode=root --variant=apt --format=tar --include="$packages" \
  --aptopt='Acquire::Retries "3"' \
  --dpkgopt=force-unsafe-io \
  --dpkgopt='path-exclude=/usr/share/doc/*' \
  --dpkgopt='path-exclude=/usr/share/locale/*' \
  bookworm "$1"
