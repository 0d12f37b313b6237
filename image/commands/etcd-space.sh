#!/bin/bash
# Defines `missing_mib`, which prints how much more free space a recovery from this member needs. A recovery copies the database, and etcd
# preallocates two log files of 64 MiB.
missing_mib() {
  local blocks size database
  read -r blocks size < <(stat -f -c '%a %S' /var/lib/etcd/ 2>/dev/null) || { echo 0 && return; }
  database=$(stat -c %s /var/lib/etcd{,-survivor/data}/member/snap/db 2>/dev/null | head -1)
  local missing=$(((${database:-0} >> 20) + 129 - (blocks * size >> 20)))
  echo $((missing > 0 ? missing : 0))
}
