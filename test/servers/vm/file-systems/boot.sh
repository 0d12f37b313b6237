#!/usr/bin/env bash
# boot.sh FOLDER VISIBLE…: starts Ceph and an emulated guest from the system in FOLDER/root, and exits at the end of its input. The guest
# can read the VISIBLE folders at their own paths. Run it in new network, mount and PID namespaces.
set -euo pipefail
folder=$1 root=$1/root here=${0%/*}
exec >"$folder/log" 2>&1
umask 022

ip tuntap add guest mode tap
ip address add 10.9.9.254/24 dev guest
ip link set guest up

cp "$here/ceph.sh" "$here/init.sh" "$root"
for visible in "${@:2}"; do mount --bind -o ro,X-mount.mkdir "$visible" "$root$visible"; done
# shellcheck disable=SC2016 # The inner shell expands the script.
unshare --mount sh -ec 'mount -t proc proc "$0/proc"; exec chroot "$0" bash /ceph.sh' "$root" &

version=$(ls "$root/lib/modules")
mkdir -p "$folder/initramfs/root"
cd "$folder/initramfs"
cp "$root/bin/busybox" .
echo '#!/busybox sh' >init
for module in $(chroot "$root" modprobe --set-version "$version" --all --show-depends virtio_pci 9pnet_virtio 9p | awk '/^insmod/ && !seen[$2]++ { print $2 }'); do
  cp "$root$module" .
  echo "/busybox insmod ${module##*/}" >>init
done
echo '/busybox mount -t 9p -o ro,cache=loose,msize=512000 root /root; exec /busybox switch_root /root /bin/sh /init.sh' >>init
chmod +x init
find . | ./busybox cpio -o -H newc >../initrd
mke2fs -q -t ext4 ../export.img 8G

qemu-system-x86_64 -accel tcg -cpu Nehalem -m 2G -nodefaults -display none -serial stdio -no-reboot \
  -kernel "$root/boot/vmlinuz-$version" -initrd ../initrd -append 'console=ttyS0 quiet mitigations=off no_timer_check panic=-1' \
  -nic tap,ifname=guest,script=no,downscript=no,model=virtio-net-pci -device virtio-rng-pci \
  -drive file=../export.img,format=raw,if=virtio,cache=unsafe \
  -virtfs "local,path=$root,mount_tag=root,security_model=none,readonly=on,multidevs=remap" </dev/null &
cat
