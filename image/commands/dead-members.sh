#!/bin/bash
# dead-members list | save TASK: runs regent_jupyter.etcd.logs. A container that keeps no data on its host finds no logs.
if [ -L /var/lib/etcd ] && compgen -G '/mnt/regent/etcd-members/*/etcd*/*' >/dev/null; then
  cd /usr/lib/regent/python && exec python3 -BSE -m regent_jupyter.etcd.logs "$@"
fi
[ "$1" = list ] && echo '{"logs":[]}'
