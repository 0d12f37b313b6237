#!/bin/bash
# enter-gluster.sh DATA RUN CA PEM COMMAND…: binds the cluster's folders over GlusterFS' fixed paths, and runs the command.
# The caller has created a mount namespace. The share's parent mount stays shared, so the host sees what a client mounts there.
set -eu
data=$1 run=$2 ca=$3 pem=$4
shift 4

if [ ! -e "$run/prepared" ]; then
  install -d -m 700 "$data" "$run"
  mkdir -p "$data"/{brick,glusterd,logs} "$run"/{gluster,ssl}
  # This file turns on TLS for management connections.
  touch "$data/glusterd/secure-access"
  ln -sf "$ca" "$run/ssl/glusterfs.ca"
  ln -sf "$pem" "$run/ssl/glusterfs.pem"
  ln -sf "$pem" "$run/ssl/glusterfs.key"
  # Reverse lookups of mesh addresses would make the storage depend on DNS.
  echo 'hosts: files' >"$run/nsswitch.conf"
  # At each start glusterd spends seconds on configuring geo-replication, which is unused.
  printf '#!/bin/sh\necho gsyncd\n' >"$data/gsyncd"
  chmod 700 "$data/gsyncd"
  touch "$run/prepared"
fi

cover() {
  [ -e "$2" ] || return 0
  mount --no-mtab --make-slave "$(findmnt --noheadings --first-only --output TARGET --target "$2")"
  mount --no-mtab --bind --make-slave "$1" "$2"
}

cover "$run/ssl" /usr/lib/ssl
cover "$run/ssl" /etc/ssl
cover "$run/nsswitch.conf" /etc/nsswitch.conf
cover "$data/glusterd" /var/lib/glusterd
cover "$data/logs" /var/log/glusterfs
if [ "$1" = glusterd ]; then
  for gsyncd in /usr/lib/*/glusterfs/gsyncd /usr/libexec/glusterfs/gsyncd; do
    cover "$data/gsyncd" "$gsyncd"
    # The bind inherits noexec from a hardened /var.
    [ ! -e "$gsyncd" ] || [ -x "$gsyncd" ] || mount --no-mtab -o remount,bind,exec "$gsyncd"
  done
fi
cover "$run" /run
exec "$@"
