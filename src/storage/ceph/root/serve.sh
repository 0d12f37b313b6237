#!/bin/bash
# Runs one of Ceph's services for a supervisor that restarts it. While the keeper has left the file KIND.held in RUN, it only waits.
#
#   serve.sh RUN mon|mds ARGUMENT…
#   serve.sh RUN osd STORE MIB ARGUMENT…        first grows the store to that size
#   serve.sh RUN client SHARE ARGUMENT…         exits when the client does, or when SHARE is unmounted
set -eu
run=$1 kind=$2 ceph=${0%/*}/run.sh
shift 2
mkdir -p "$run"
chmod 700 "$run"
echo $$ >"$run/$kind.pid"
while [ -e "$run/$kind.held" ] || { [ "$kind" = client ] && [ ! -e "$run/space" ]; }; do sleep 0.2; done

if [ "$kind" = osd ]; then
  store=$1 mib=$2
  shift 2
  # The file `size` is written last, so an interrupted growth is repeated. A store that cannot grow keeps serving. A failed fallocate
  # would keep what it has got, and so fill the disk.
  missing=$((mib - $(stat --format=%s "$store/block") / 2 ** 20))
  if (($(<"$store/size") < mib && (missing <= 0 || missing + 1024 < $(df --block-size=1M --output=avail "$store" | tail -n 1)))) &&
    fallocate --length "${mib}MiB" "$store/block" && "$ceph" ceph-bluestore-tool bluefs-bdev-expand --path "$store" "$1"; then
    echo "$mib" >"$store/size.new"
    sync "$store/size.new"
    mv "$store/size.new" "$store/size"
  fi
fi
[ "$kind" = client ] || exec "$ceph" "ceph-$kind" -f "$@"

share=$1 staging=$run/mount
shift
# Reads the mount table, because any access to a dead client's mount fails or blocks.
is_mounted() { grep -qF " $1 " /proc/self/mountinfo; }
for path in "$share" "$staging"; do
  while is_mounted "$path"; do umount --lazy --no-canonicalize "$path"; done
done
mkdir -p "$staging"
child=(setpriv --pdeathsig KILL)
# Each request that waits for a lock occupies a thread.
REGENT_SPACE=$run/space "${child[@]}" "$ceph" ceph-fuse -f "$@" -o nosuid,nodev,max_threads=10000,max_idle_threads=10 "$staging" &
client=$!
# The client then hands back its session, and the modes and times that only it knows.
trap 'kill $client; timeout 2 tail --pid=$client --sleep-interval=0.05 -f /dev/null || true; exit 0' TERM
until is_mounted "$staging"; do
  kill -0 $client
  sleep 0.05
done
"${child[@]}" "$ceph" prove-mount "$staging" &
wait $!
mount --bind "$staging" "$share"
"${child[@]}" findmnt --poll=umount --first-only --noheadings --nocanonicalize --output ACTION,TARGET --mountpoint "$share" &
wait -n
