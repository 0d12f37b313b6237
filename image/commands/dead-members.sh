#!/bin/bash
# dead-members list | save TASK: runs regent_jupyter.etcd.logs. A container that keeps no data on its host finds no logs.
if [ -L /var/lib/etcd ] && compgen -G '/mnt/regent/etcd-members/*/etcd*/*' >/dev/null; then
  # A listing ends at the daemon's deadline, or its retries would compete with it.
  [ "$1" = list ] && seconds=30
  cd /usr/lib/regent/python && exec timeout "${seconds:-0}" python3 -BsE -m regent_jupyter.etcd.logs "$@"
fi
[ "$1" = list ] && echo '{"logs":[]}'
