#!/usr/bin/env bash
# check.sh [ROOT]: exits with 3 and prints the fix if this container cannot run a cluster. It reads /proc, /sys and /dev under ROOT.
set -euo pipefail

root=${1:-}
# Three containers of the smallest default size, and the control plane.
needed_mib=2560

refuse() { # PROBLEM FIX
  printf 'regent: %s\n  %s\n' "$1" "$2" >&2
  exit 3
}

lacks_option() { # PROBLEM OPTION
  refuse "$1" "Start the container with Regent's compose.yaml, which sets \"$2\"."
}

# Prints the type of the file system that is mounted at a path, or nothing.
mounted_at() { awk -v path="$1" '$2 == path { type = $3 } END { print type }' "$root/proc/self/mounts"; }

# A kernel without user namespaces lacks the file.
if grep -qsvE '^ *0 +0 +4294967295$' "$root/proc/self/uid_map"; then
  refuse 'this container is in a user namespace, as with rootless Docker, but the cluster needs real root' \
    'Use an engine that runs as root: docker context use default. If it has userns-remap, add "userns_mode: host" to the service.'
fi

capabilities=0x$(awk '$1 == "CapEff:" { print $2 }' "$root/proc/self/status")
for pair in SYS_ADMIN:21 NET_ADMIN:12 SYS_PTRACE:19; do
  ((capabilities >> ${pair#*:} & 1)) || lacks_option "this container lacks the capability ${pair%:*}" cap_add
done

[ -z "$(mounted_at /proc/sys)" ] || lacks_option '/proc/sys is read-only' systempaths=unconfined
[ "$(mounted_at /run)" = tmpfs ] || lacks_option '/run is not a tmpfs' tmpfs
[ -n "$(mounted_at /var/lib/regent)" ] || lacks_option '/var/lib/regent is not a volume' volumes
# Otherwise, delegate-cgroups.sh would move the host's processes.
! grep -qv ':/$' "$root/proc/self/cgroup" || lacks_option "this container shares the host's cgroup namespace" 'cgroup: private'

# Opening the device also makes the host load the module.
{ true <"$root/dev/fuse"; } 2>/dev/null ||
  refuse 'cannot open /dev/fuse, which data folders and replicated storage need' 'Run "sudo modprobe fuse" on the Docker host, and list the device under "devices".'

total_mib=$(awk '$1 == "MemTotal:" { print int($2 / 1024) }' "$root/proc/meminfo")
((total_mib >= needed_mib)) || refuse "the Docker host has $total_mib MiB of memory, but a cluster needs at least $needed_mib MiB" \
  'Add memory. Docker Desktop sets it under Settings > Resources, or in .wslconfig on Windows.'

for file in "$root"/sys/fs/cgroup/{memory.max,memory/memory.limit_in_bytes}; do
  limit=$(grep -sxE '[0-9]+' "$file") || continue
  ((limit >> 20 >= needed_mib)) ||
    refuse "this container is limited to $((limit >> 20)) MiB of memory, but a cluster needs at least $needed_mib MiB" \
      'Raise or remove "mem_limit".'
done
