#!/usr/bin/env bash
# delegate-cgroups.sh [ROOT]: lets the cluster create cgroups with limits below the container's own. It uses /proc and /sys under ROOT.
set -euo pipefail

root=${1:-}
top=$root/sys/fs/cgroup

# Docker mounts them read-only. "bind" changes only this mount, and not the file system that the host shares.
while read -r _ path type _; do
  [[ $type == cgroup* ]] || continue
  mount -o remount,bind,rw "$path" && continue
  echo "regent: cannot make $path writable" >&2
  echo '  Under "security_opt", the container needs "apparmor=unconfined", and with SELinux also "label=disable".' >&2
  exit 3
done <<<"$(<"$root/proc/self/mounts")"

[ -e "$top/cgroup.controllers" ] || exit 0

# In version 2, only a cgroup without processes can give controllers to its children. Until it has done so, a health check or a
# `docker exec` may add a process. Later ones join the cgroup of process 1.
read -ra controllers <"$top/cgroup.controllers" || true
mkdir -p "$top/init"
for _ in {1..20}; do
  mapfile -t pids <"$top/cgroup.procs"
  # A process may have exited.
  for pid in "${pids[@]}"; do echo "$pid" 2>/dev/null >>"$top/init/cgroup.procs" || true; done
  if echo "${controllers[*]/#/+}" 2>/dev/null >"$top/cgroup.subtree_control"; then exit 0; fi
  sleep 0.1
done
echo "regent: cannot enable the cgroup controllers in this container: ${controllers[*]}" >&2
echo '  Start the container again, and run no command in it until it prints its first line.' >&2
exit 3
