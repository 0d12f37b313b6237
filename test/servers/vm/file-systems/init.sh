#!/bin/sh
# The guest's first process. It runs the kernel's NFS server, creates three clients, and then executes one line for each connection.
set -eu
export PATH=/usr/sbin:/usr/bin LC_ALL=C.UTF-8

mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
for folder in /dev/shm /run /tmp /var/tmp /var/lib/nfs; do mount -t tmpfs -o X-mount.mkdir tmpfs $folder; done
modprobe --all virtio_net virtio_blk virtio_rng crc32c_generic ext4 fuse nfsd nfsv3 nfsv4 ceph

ip link set lo up
ip link add switch up type bridge
ip link set eth0 up master switch
ip address add 10.9.9.9/24 dev switch

mount /dev/vda /media
mkdir -m 777 /media/share /media/squashed /var/lib/nfs/v4recovery
touch /var/lib/nfs/etab /var/lib/nfs/rmtab
mount -t nfsd nfsd /proc/fs/nfsd
exportfs -i -o ro,fsid=0,no_subtree_check,no_root_squash 10.9.9.0/24:/media
for export in share,no_root_squash,fsid=1 squashed,root_squash,fsid=2; do
  mount --bind "/media/${export%%,*}" "/media/${export%%,*}"
  exportfs -i -o "rw,sync,no_subtree_check,${export#*,}" "10.9.9.0/24:/media/${export%%,*}"
done
rpcbind
rpc.mountd
rpc.nfsd --grace-time 10 8

# Mounts in one network namespace would share a client and its cache. NFS 4 tells clients apart by their host names.
for client in 1 2 3; do
  ip netns add $client
  ip link add port$client up master switch type veth peer name eth0 netns $client
  ip -n $client address add 10.9.9.$client/24 dev eth0
  ip -n $client link set eth0 up
  ip -n $client link set lo up
  nsenter --net=/run/netns/$client unshare --mount --uts sh -c "hostname host$client; echo \$\$ >/run/host$client; exec sleep infinity" &
done

# shellcheck disable=SC2016 # That shell expands the script.
busybox nc -ll -p 23 -e sh -c 'read -r line; exec bash --norc -c "$(echo "$line" | base64 -d)" 2>&1'
