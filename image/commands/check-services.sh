#!/bin/bash
# check-services keep|up|down FILE…: checks and repairs sshd and etcd, sets Jupyter's state, and requires each FILE to have content.
# Prints etcd's CPU wait, if the image can measure it.
unfinished=/run/regent/rebuild-unfinished

fail() {
  echo "$1" >&2
  exit 1
}

# Whether a service runs and is meant to. Unlike `sv`, this starts no process.
is_up() {
  local folder=/etc/service/$1/supervise
  read -r state < "$folder/stat" && [ "$state" = run ] && read -r pid < "$folder/pid" && kill -0 "$pid"
} 2>/dev/null

# Whether etcd has a leader and serves reads. Much cheaper than etcdctl, but only members with an upkeep service have this port.
is_etcd_healthy() {
  is_up etcd && is_up etcd-upkeep || return
  { printf 'GET /health HTTP/1.0\r\n\r\n' >&3 && read -rt 0.5 _ code _ <&3 && [ "$code" = 200 ]; } 3<>/dev/tcp/127.0.0.1/2378
} 2>/dev/null

# Needs no quorum. A stopped etcd is started, and must pass a later check. After a failed recovery or too many restarts, it is left to the
# daemon's recovery.
check_etcd() {
  [ -e /etc/regent/etcd.env ] || return 0
  is_etcd_healthy && return
  if [[ $(sv status etcd) != run:* ]]; then
    [ -e $unfinished ] || [ -e /run/regent/etcd-halted ] || flock -sn /run/regent/rebuilding sv up etcd
    fail 'etcd did not run'
  fi
  status=$(timeout 4 etcdctl --command-timeout=3s --write-out=json endpoint status 2>/dev/null) || fail 'etcd does not answer'
  [[ $status == *'"leader":'[1-9]* ]] || has_leader=no
  # The recovery has succeeded after its script gave up.
  if [ $has_leader = yes ] && [ -e $unfinished ]; then flock -sn /run/regent/rebuilding sh -c "sv up etcd && rm -f $unfinished"; fi
}

set_jupyter() {
  case $1 in
    up)
      . ./jupyter-service.sh
      ;;
    down) sv down jupyter ;;
  esac
}

# Connecting can block, so a subshell does it.
sshd_greets() {
  read -rt 3 banner < <(read -rt 3 line < /dev/tcp/127.0.0.1/22 && echo "$line") && [[ $banner == SSH-* ]]
} 2>/dev/null

# sshd can serve open connections while it accepts no new ones. It also stops listening briefly when it reloads.
check_sshd() {
  sshd_greets && return
  sleep 0.3
  sshd_greets && return
  sv -w 2 force-restart sshd
  for _ in {1..8}; do
    sshd_greets && return
    sleep 0.25
  done
  fail 'sshd does not answer'
}

# A write to a connection that etcd has closed must not kill the script.
trap : PIPE
has_leader=yes
{
  is_up sshd || sv up sshd
  for file in "${@:2}"; do [ -s "$file" ] || fail "$file is gone"; done
  check_etcd
  set_jupyter "$1"
  check_sshd
} >/dev/null
# Checked last: all members may have lost their leader, and the repairs above must still happen.
[ $has_leader = yes ] || fail 'its etcd follows no leader'
/usr/lib/regent/etcd-waits 2>/dev/null || true
