#!/usr/bin/env bash
# Runs a test host under systemd-nspawn.
#
#   machine.sh make-disk FOLDER    creates a disk image for FOLDER/root, which is otherwise a plain folder
#   machine.sh with-root FOLDER COMMAND…
#                                  runs a command in a mount namespace in which FOLDER/root is available
#   machine.sh unpack FOLDER ARCHIVE [SCRIPT ARGUMENT…]
#                                  fills FOLDER/root and runs the script in it
#   machine.sh boot FOLDER         boots FOLDER/root and prints nspawn's process id. A line on stdin cuts the power. End of input also
#                                  deletes FOLDER, so a test process that dies leaves nothing behind. The file FOLDER/bind may name
#                                  a bind mount, as SOURCE:TARGET.
#   machine.sh enter PID COMMAND…  runs a command in the namespaces and cgroups of the host whose init is PID
set -euo pipefail

# Prints the process' cgroup folder in each mounted hierarchy. Every command on a host needs this, so it starts only one process.
cgroups_of() {
  local mounts controllers path type options mount
  mounts=$(findmnt --noheadings --list --output FSTYPE,FS-OPTIONS,TARGET --types cgroup,cgroup2)
  while IFS=: read -r _ controllers path; do
    while read -r type options mount; do
      [[ ,$type,$options, == *,"${controllers:-cgroup2}",* ]] || continue
      echo "$mount${path%/}"
      break
    done <<<"$mounts"
  done <"/proc/$1/cgroup"
}

make_disk() {
  truncate --size=30G "$1/disk"
  mkfs.ext4 -q -E nodiscard,lazy_itable_init,lazy_journal_init "$1/disk"
}

# A write that has reached the image survives the host's power cut, so barriers would only make hosts wait for each other.
with_root() {
  mkdir -p "$1/root"
  # shellcheck disable=SC2016 # The inner shell expands the script.
  exec unshare --mount sh -ec '[ ! -e "$0/disk" ] || mount -o loop,nobarrier,noinit_itable "$0/disk" "$0/root"; exec "$@"' "$@"
}

unpack() {
  local root=$1/root name=${1##*/}
  tar --extract --numeric-owner --file "$2" --directory "$root"
  echo "$name" >"$root/etc/hostname"
  printf '127.0.0.1 localhost\n127.0.1.1 %s\n' "$name" >"$root/etc/hosts"
  cp "${0%/*}/writable-cgroups.service" "$root/etc/systemd/system"
  systemctl --root "$root" enable writable-cgroups.service
  [ $# = 2 ] || chroot "$root" sh -s "${@:4}" <"$3"
}

start_nspawn() {
  local parent file binds=(--bind=/dev/fuse)
  [ ! -e "$folder/bind" ] || binds+=("--bind=$(<"$folder/bind")")
  for parent in "${parents[@]}"; do
    mkdir -p "$parent/$name"
    # A version 1 cpuset accepts no process until these are set.
    for file in cpuset.cpus cpuset.mems; do
      if [ -e "$parent/tasks" ] && [ -e "$parent/$file" ]; then cat "$parent/$file" >"$parent/$name/$file"; fi
    done
    # Priorities count only inside the host, so the host itself must precede other tests. A much higher weight would starve the kernel's
    # threads, which serve all hosts' disks and networks: a sync then takes half a second, and etcd holds elections.
    if [ -e "$parent/$name/cpu.shares" ]; then echo 4096 >"$parent/$name/cpu.shares"; fi
    echo 0 >"$parent/$name/cgroup.procs"
  done
  # nspawn keeps state in /run. With a private one, none of it survives a power cut.
  # /tmp stays on the host's disk, because a checkout may be installed there.
  export SYSTEMD_NSPAWN_API_VFS_WRITABLE=network SYSTEMD_SECCOMP=0 SYSTEMD_NSPAWN_TMPFS_TMP=0
  # clusterd rejects the hybrid layout that a host would inherit, so it gets version 1 alone.
  if [ -n "${REGENT_TEST_MESOS:-}" ] && [ -d /sys/fs/cgroup/unified ]; then export SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=0; fi
  with_root "$folder" sh -c 'mount -t tmpfs tmpfs /run && exec "$@"' sh \
    systemd-nspawn --boot --directory="$folder/root" --machine="$name" --register=no --keep-unit --private-network \
    --capability=all "${binds[@]}" --console=read-only --link-journal=no --resolv-conf=off --timezone=off
}

boot() {
  folder=$1 name=${1##*/}
  local nspawn init parent keep=true
  mapfile -t parents < <(cgroups_of $$)
  # A host is a sibling of the cgroup from share-cpu.sh.
  parents=("${parents[@]%/test-client-*}")
  # Version 2 delegates no controllers below a cgroup that has processes, except the root.
  if [ -e /sys/fs/cgroup/cgroup.controllers ]; then parents=(/sys/fs/cgroup); fi
  start_nspawn </dev/null >"$folder/console.log" 2>&1 &
  nspawn=$!
  echo "$nspawn"
  read -r || keep=false
  # The kernel kills every process of a PID namespace when its init dies.
  while [ -n "$(jobs -rp)" ]; do
    for init in $(ps -o pid= --ppid "$nspawn"); do
      [ ! -e "$folder/disk" ] || python3 -IS "${0%/*}/cut_disk.py" "$folder/disk" "/proc/$init/root" || true
      kill -KILL "$init" 2>/dev/null || true
    done
    sleep 0.1
  done
  # The next boot would reuse a loop device that is still attached, and with it the stopped file system.
  while [ -e "$folder/disk" ] && [ -n "$(losetup --associated "$folder/disk")" ]; do sleep 0.1; done
  for parent in "${parents[@]}"; do
    if [ -d "$parent/$name" ]; then find "$parent/$name" -depth -type d -delete; fi
  done
  $keep || rm -rf --one-file-system "$folder"
}

enter() {
  local group
  # Until systemd has left the host's root cgroup, a process there would keep it from enabling version 2's controllers.
  [ ! -e /sys/fs/cgroup/cgroup.controllers ] || grep -q '/init\.scope$' "/proc/$1/cgroup"
  while read -r group; do echo 0 >"$group/cgroup.procs"; done < <(cgroups_of "$1")
  # shellcheck disable=SC2016 # The host's shell expands the script.
  exec nsenter --target "$1" --all env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin HOME=/root LANG=C.UTF-8 \
    sh -c '[ ! -e /etc/profile.d/site.sh ] || . /etc/profile.d/site.sh; exec "$@"' sh "${@:2}"
}

case $1 in
  boot) boot "$2" ;;
  make-disk) make_disk "$2" ;;
  with-root) with_root "${@:2}" ;;
  unpack) unpack "${@:2}" ;;
  enter) enter "${@:2}" ;;
  *) echo "machine.sh: unknown action: $1" >&2 && exit 2 ;;
esac
