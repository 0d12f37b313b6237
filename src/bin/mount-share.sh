#!/bin/bash
# Keeps the share mounted at STORAGE/share.
#
#   mount-share.sh prepare STORAGE             makes STORAGE read-only, so that nothing is saved locally while the share is missing
#   mount-share.sh members STORAGE             adds the folder for etcd's data, as `prepare` does, to a STORAGE that is in use
#   mount-share.sh bind STORAGE SOURCE         binds the site's mount; exits when either is unmounted
#   mount-share.sh unmount STORAGE
set -eu
action=$1 storage=$2 share=$2/share
shift 2
helpers=$(dirname "$(readlink -f "$0")")/../storage

# Reads the mount table, because any access to a dead client's mount fails or blocks.
is_mounted() { grep -qF " $1 " /proc/self/mountinfo; }

unmount() {
  while is_mounted "$share"; do umount --lazy --no-canonicalize "$share"; done
}

await_unmount() { exec findmnt --poll=umount --first-only --noheadings --nocanonicalize --output ACTION,TARGET --mountpoint "$1"; }

mount_member_data() {
  if [ ! -d "$storage/etcd-members" ]; then
    mount -o remount,rw,nosuid,nodev "$storage"
    mkdir "$storage/etcd-members"
  fi
  mount -o remount,ro,nosuid,nodev "$storage"
  sh "$helpers/mount-member-data.sh" "${storage%/*}/etcd-members" "$storage"
}

case $action in
  prepare)
    unmount
    # The notebooks belong to uid 1000, which is another account on the host.
    install -d -m 700 "${storage%/*}"
    mkdir -p "$storage"
    is_mounted "$storage" || mount -t tmpfs -o mode=755,size=4k regent "$storage"
    # While the share is missing, a notebook's access fails instead of finding no file.
    [ -d "$share" ] || mkdir -m 0 "$share"
    # Running containers see a remount only below a shared mount.
    mount --make-shared "$storage"
    mount_member_data
    ;;
  members) mount_member_data ;;
  bind)
    # Entering the folder triggers an automount.
    source=$(cd "$1/." && pwd -P)
    target=$(stat --format=%m "$source")
    if ! mountpoint -q "$source" && ! [[ $(stat --file-system --format=%T "$source") =~ ^(nfs|ceph|fuse) ]]; then
      echo "no shared file system is mounted at $1" >&2
      exit 1
    fi
    if mountpoint -q "$source"; then target=$source; fi
    await_unmount "$share" &
    await_unmount "$target" &
    # Flags that are added after a bind do not propagate to containers, so the share is bound from a mount that has them already.
    staging=${storage%/*}/staging
    mkdir -p "$staging"
    is_mounted "$staging" && umount --lazy "$staging"
    mount --bind -o nosuid,nodev "$source" "$staging"
    mount --bind "$staging" "$share"
    umount --lazy "$staging"
    wait -n
    ;;
  unmount) unmount ;;
  *) exit 2 ;;
esac
