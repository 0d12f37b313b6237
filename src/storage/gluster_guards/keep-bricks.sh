#!/bin/bash
# keep-bricks.sh RUN_FOLDER VOLUME ENTER: keeps this host's brick and self-heal daemon running. ENTER runs a command in the namespaces of
# this host's glusterd, which sees RUN_FOLDER as /run.
#
# glusterd starts them only after a peer has answered, and `volume start` waits for every peer. So this script records the command lines
# that glusterd used, and runs them itself. The records are part of glusterd's state: they survive a boot, and are deleted with the volume.
run=$1 volume=$2 enter=$3
# Debian's, which GlusterFS depends on. A portable build, such as that of uv or conda, may lack os.pidfd_open.
guards=(/usr/bin/python3 -IBS "${0%/*}/__main__.py")
# A timed read from an empty pipe sleeps without starting a process.
exec {empty}<> <(:)

glusterd=0 rounds=0 checked_pid=0 version_status=0
prepared_pid=0 unblocking_pid=0 probing_pid=0 guard_pid=0 guard_round=0 brick='' brick_log=
# By folder under RUN_FOLDER/gluster: `vols` is the brick, and `shd` the self-heal daemon.
declare -A recorded_pid missed

# A zombie has no exe. The name is compared because a package upgrade replaces the file.
is_running() {
  local name
  [ -e "/proc/$1/exe" ] && read -r name <"/proc/$1/comm" && [[ $name == "$2"* ]] && [ "/proc/$1/root/run" -ef "$run" ]
} 2>/dev/null

find_glusterd() {
  local process
  is_running "$glusterd" glusterd && return
  missed=()
  for process in /proc/[0-9]*; do
    glusterd=${process#/proc/}
    is_running "$glusterd" glusterd && return
  done
  return 1
}

record() {
  local kind=$1 pid=$2
  [ "${recorded_pid[$kind]}" != "$pid" ] || return
  cat "/proc/$pid/cmdline" >"$state/regent-$kind.new" && [ -s "$state/regent-$kind.new" ] && sync "$state/regent-$kind.new" &&
    mv "$state/regent-$kind.new" "$state/regent-$kind" && recorded_pid[$kind]=$pid
}

option_of() { sed -zn "/^$2\$/{n;p}" "/proc/$1/cmdline" | tr -d '\0'; }

# Each guard would refuse by itself, but would log that at every attempt. This asks once for each brick process.
is_untested() {
  if [ "$checked_pid" != "$1" ]; then
    REGENT_GLUSTERFS_VERSION=$(REGENT_GLUSTERFS_VERSION='' "${guards[@]}")
    version_status=$? checked_pid=$1
    export REGENT_GLUSTERFS_VERSION
  fi
  ((version_status == 3))
}

run_helper() { setpriv --pdeathsig TERM nice "${guards[@]}" "$@" & }

# Once for each brick process.
prepare_brick() {
  local pid=$1 pid_file=$2
  [ "$prepared_pid" != "$pid" ] || return
  brick=$(option_of "$pid" --brick-name) brick_log=$(option_of "$pid" -l)
  # A new brick creates these folders while it starts.
  [ -d "$brick/.glusterfs/ff" ] || return
  prepared_pid=$pid
  # Their subfolders hold each entry's handle. `mkdir` fails on this brick if another host looks the folder up while such a subfolder is
  # created, and a server's synchronous writes make that last milliseconds. The synchronous change that follows a handle commits it anyway.
  chattr -S "$brick"/.glusterfs/?? 2>/dev/null
  run_helper clean_brick "$brick" "$pid_file"
}

# About every 15 s, if this brick has something to heal or has logged something.
unblock_heal() {
  local log=/proc/$glusterd/root$brick_log stamp=$run/gluster/regent-heal-checked
  ((rounds % 10 == 0)) && is_running "$prepared_pid" glusterfs && [ ! -e "/proc/$unblocking_pid/exe" ] || return
  unblocking_pid=0
  [ "$log" -nt "$stamp" ] || compgen -G "$brick/.glusterfs/indices/xattrop/[!x]*" >/dev/null || return
  run_helper unblock_heal "$state" "$volume" "$brick" "$log" "$stamp" "$enter"
  unblocking_pid=$!
}

# The probe exits with its brick. One that fails is restarted only every few rounds.
probe_brick() {
  ((rounds % 4 == 0)) && [ ! -e "/proc/$probing_pid/exe" ] || return
  nsenter --net="/proc/$1/ns/net" setpriv --pdeathsig TERM "${guards[@]}" probe_brick "$1" &
  probing_pid=$!
}

# The guard exits with its brick. One that keeps failing is restarted only every few rounds. It runs only on servers, whose clients can lack
# different bricks. The file secure-access identifies a server.
guard_heal() {
  [ -e "$state/secure-access" ] && [ ! -e "/proc/$guard_pid/exe" ] && ((rounds >= guard_round)) || return
  setpriv --pdeathsig TERM "${guards[@]}" guard_heal "$1" "$volume" &
  guard_pid=$! guard_round=$((rounds + 3))
}

# The process must stop with glusterd's systemd unit, and must survive a restart of this script's unit.
adopt_glusterd_limits() {
  local own line controllers path root
  own=$(<"/proc/$$/cgroup")
  while read -r line; do
    [[ $'\n'$own$'\n' != *$'\n'"$line"$'\n'* ]] || continue
    IFS=: read -r _ controllers path <<<"$line"
    controllers=${controllers#name=}
    root=/sys/fs/cgroup/${controllers:-unified}
    [ ! -e /sys/fs/cgroup/cgroup.controllers ] || root=/sys/fs/cgroup
    [ ! -d "$root" ] || echo "$BASHPID" >"$root$path/cgroup.procs" || return
  done <"/proc/$glusterd/cgroup"
  cat "/proc/$glusterd/oom_score_adj" >"/proc/$BASHPID/oom_score_adj"
  return 0
}

ask_glusterd() { timeout 20 "$enter" gluster --mode=script volume start "$volume" force; }

# The exit status of a brick whose port is taken. Only glusterd can assign another.
needs_glusterd=98

restart() {
  local kind=$1 has_pid_file=$2 command k
  grep -qsx status=1 "$state/vols/$volume/info" || return
  if [ ! -s "$state/regent-$kind" ]; then
    [ -z "$has_pid_file" ] || ask_glusterd
    return
  fi
  mapfile -d '' command <"$state/regent-$kind"
  # An emptied brick lacks the link to its root. It must not serve before it is marked as the one to heal.
  for k in "${!command[@]}"; do
    [ "${command[k]}" != --brick-name ] || [ -L "${command[k + 1]}/.glusterfs/00/00/00000000-0000-0000-0000-000000000001" ] || return
  done
  # When a second process of a brick exits, glusterd deletes the PID file and forgets the port, which the first process still holds.
  if [ "$kind" = vols ] && is_running "${recorded_pid[vols]:-0}" glusterfsd; then
    echo "killing the brick, because it has lost its PID file"
    kill -KILL "${recorded_pid[vols]}"
    recorded_pid[vols]=
    return
  fi
  echo "${command[0]##*/} is not running; starting it"
  mkdir -p "$run/gluster/$kind/$volume"
  (
    adopt_glusterd_limits || exit "$needs_glusterd"
    # This ends only the wait. The probe finds a brick that never finishes its start.
    exec timeout --foreground --signal=KILL 30 "$enter" "${command[@]}" {empty}>&-
  )
  [ $? != "$needs_glusterd" ] || ask_glusterd
}

check() {
  local kind=$1 file pid has_pid_file=
  for file in "$run/gluster/$kind/$volume"/*.pid; do
    [ -e "$file" ] || continue
    has_pid_file=yes pid=0
    read -r pid <"$file"
    is_running "$pid" glusterfs || continue
    missed[$kind]=
    record "$kind" "$pid"
    [ "$kind" = vols ] && ! is_untested "$pid" || return
    prepare_brick "$pid" "$file"
    probe_brick "$pid"
    guard_heal "$pid"
    return
  done
  [ -e "/proc/$probing_pid/exe" ] || probing_pid=0
  [ -e "/proc/$guard_pid/exe" ] || guard_pid=0
  # Only the second miss in a row counts, because glusterd may be starting the process.
  if [ -z "${missed[$kind]}" ]; then
    missed[$kind]=yes
  else
    missed[$kind]=
    restart "$kind" "$has_pid_file"
  fi
}

# GlusterFS writes these logs itself, and the host may have no logrotate. They are checked about once a minute.
rotate_logs() {
  ((rounds % 40 == 0)) || return
  bash "${0%/*}/rotate-logs.sh" "/proc/$glusterd/root/var/log/glusterfs" 4000000 &
}

while true; do
  # Both processes get their configuration from glusterd.
  if find_glusterd; then
    state=/proc/$glusterd/root/var/lib/glusterd
    check vols
    check shd
    unblock_heal
    rotate_logs
    ((rounds += 1))
  fi
  read -rt 1.5 -u "$empty"
done
