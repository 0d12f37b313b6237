#!/bin/sh
# share-cpu.sh PID: until the end of input, gives a process and its future children the CPU weight of a test host. Busy hosts would otherwise
# starve the test and its clients. Has no effect with cgroup v2.
set -eu

mount=$(findmnt --noheadings --first-only --output TARGET --types cgroup --options cpu) || { echo && exec cat; }
parent=$mount$(sed -En 's/^[0-9]+:(.*,)?cpu(,[^:]*)?://p' "/proc/$1/cgroup")
group=$parent/test-client-$$
mkdir "$group"
echo 4096 >"$group/cpu.shares"
echo "$1" >"$group/cgroup.procs"
echo
cat
for _ in 1 2 3 4 5; do
  while read -r pid; do echo "$pid" 2>/dev/null >"$parent/cgroup.procs" || true; done <"$group/cgroup.procs"
  if rmdir "$group" 2>/dev/null; then break; fi
  sleep 0.2
done
