#!/bin/sh
# mount-member-data.sh SOURCE STORAGE: binds SOURCE, which keeps the data of the containers' etcd, into the folder that containers mount.
set -eu
source=$1 storage=$2
target=$storage/etcd-members staging=$storage.staging
if mountpoint -q "$target"; then exit; fi
install -d -m 711 "$source" "$staging"
# Flags that are added after a bind do not propagate to running containers, so the folder is bound from a mount that has them already.
mount --bind -o nosuid,nodev,noexec "$source" "$staging"
mount --make-private "$staging"
mount --bind "$staging" "$target"
umount "$staging"
