#!/bin/sh
# base.sh OUT.tar: builds a test host's root file system, Debian 12 with systemd and the packages that the launcher would install.
set -eu

packages='conntrack containerd curl dbus docker.io glusterfs-cli glusterfs-client glusterfs-server iproute2 ipset iptables kmod
  libatomic1 mmdebstrap mount nftables openssh-client procps python3 restic runc runit systemd-sysv busybox-static'

# Test hosts are offline. A local repository lets tests remove these packages and have the launcher install them.
export MAKE_REPOSITORY='mkdir /srv/packages && cd /srv/packages
  cp /var/cache/apt/archives/docker.io_*.deb /var/cache/apt/archives/glusterfs-server_*.deb .
  apt-cache show --no-all-versions docker.io glusterfs-server | sed "s|^Filename: .*/|Filename: ./|" >Packages
  echo "deb [trusted=yes] file:/srv/packages ./" >/etc/apt/sources.list'

# The namespaces ensure that an interrupted build leaves no mount and no process.
# shellcheck disable=SC2016 # mmdebstrap's shell expands the hooks.
exec unshare --mount --pid --fork --kill-child --mount-proc \
  mmdebstrap --mode=root --variant=apt --format=tar --include="$packages" \
  --aptopt='Acquire::Retries "3"' \
  --dpkgopt=force-unsafe-io \
  --dpkgopt='path-exclude=/usr/share/doc/*' \
  --dpkgopt='path-exclude=/usr/share/locale/*' \
  --customize-hook='chroot "$1" sh -ec "$MAKE_REPOSITORY"' \
  --customize-hook='chroot "$1" systemctl disable docker.service docker.socket containerd.service glusterd.service' \
  --customize-hook='chroot "$1" systemctl mask timers.target getty.target systemd-binfmt.service systemd-modules-load.service' \
  --customize-hook=': >"$1/etc/resolv.conf"; : >"$1/etc/tmpfiles.d/tmp.conf"' \
  bookworm "$1"
