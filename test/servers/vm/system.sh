#!/usr/bin/env bash
# system.sh FOLDER SUITE: builds a guest's system in FOLDER: root.img, Debian's own kernel and initramfs, and root's SSH key.
# The guest is offline, so it also gets the packages that the launcher would install.
set -euo pipefail
folder=$1 suite=$2 root=$1/root

packages='apparmor curl dbus e2fsprogs ifupdown libpam-systemd linux-image-amd64 openssh-server systemd-container systemd-sysv udev
  conntrack containerd docker.io iproute2 ipset iptables kmod mmdebstrap
  mount nftables openssh-client procps python3 runc runit util-linux'
[ "$suite" = bookworm ] || packages+=' docker-cli docker-compose'

# The namespaces ensure that an interrupted build leaves no mount and no process.
# shellcheck disable=SC2016 # mmdebstrap's shell expands the hook.
unshare --mount --pid --fork --kill-child --mount-proc \
  mmdebstrap --mode=root --variant=important --include="$packages" --aptopt='Acquire::Retries "3"' --dpkgopt=force-unsafe-io \
  --customize-hook='chroot "$1" systemctl disable containerd.service docker.service docker.socket' \
  "$suite" "$root"

ssh-keygen -q -t ed25519 -N '' -C guest -f "$folder/key"
install -D -m 600 "$folder/key.pub" "$root/root/.ssh/authorized_keys"
echo guest >"$root/etc/hostname"
printf '127.0.0.1 localhost\n127.0.1.1 guest\n' >"$root/etc/hosts"
: >"$root/etc/resolv.conf"
printf 'auto eth0\niface eth0 inet static\n address 10.0.2.15/24\n gateway 10.0.2.2\n' >"$root/etc/network/interfaces.d/eth0"
mkdir "$root/opt/regent"
cat >"$root/etc/fstab" <<FSTAB
LABEL=root / ext4 errors=remount-ro 0 1
LABEL=checkout /opt/regent ext4 defaults 0 2
LABEL=swap none swap sw 0 0
FSTAB

cp -L "$root/vmlinuz" "$root/initrd.img" "$folder"
mke2fs -q -t ext4 -L root -E lazy_itable_init=0,lazy_journal_init=0 -d "$root" "$folder/root.img" 32G
rm -rf --one-file-system "$root"
