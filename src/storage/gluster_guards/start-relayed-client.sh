#!/bin/bash
# start-relayed-client.sh SERVERS MOUNT_POINT COMMAND…: runs a server's GlusterFS client, which gets its volfile from volfile_relay.py.
# The caller has entered the cluster's mount namespace, where /run is private.
read -ra servers <<<"$1"
mount_point=$2 socket=/run/volfile-relay.sock
shift 2

# On an untested version, the client gets its volfile from glusterd.
export REGENT_GLUSTERFS_VERSION=
REGENT_GLUSTERFS_VERSION=$(/usr/bin/python3 -IBS "${0%/*}/__main__.py")
[ $? != 3 ] || exec bash "${0%/*}/start-client.sh" 24007 "${servers[*]}" "$mount_point" "$@"

rm -f "$socket"*
# The mount outlives this version, and a rollback would remove the relay.
install -D --target-directory=/run/relay/gluster_guards "${0%/*}"/*.py || exit
# The client writes each volfile to /tmp, and would keep its options if the disk were full.
mount --no-mtab --make-slave "$(findmnt --noheadings --first-only --output TARGET --target /tmp)" &&
  mount --no-mtab -t tmpfs -o size=1m,mode=700 regent /tmp

# The client, which replaces this shell, keeps its mount while the relay restarts.
while kill -0 $$ 2>/dev/null; do
  /usr/bin/python3 -IBSu /run/relay/gluster_guards/__main__.py volfile_relay "$socket" "$mount_point" "${servers[@]}"
  sleep 1
done &

until [ -S "$socket" ] || ((SECONDS > 30)); do sleep 0.05; done
# The server option resets the transport, so it comes first.
exec "$@" --volfile-server="$socket" --volfile-server-transport=unix "$mount_point"
