#!/usr/bin/env bash
# entrypoint.sh ARGUMENT…: prepares the container and runs `regent ARGUMENT…`. After `up`, it waits until the container is stopped.
set -euo pipefail

run_folder=/run/regent/$REGENT_NAME

# Stops the cluster as at a host's shutdown: with a final snapshot, but also if that fails.
stop_cluster() {
  trap '' INT TERM
  local job
  for job in $(jobs -pr); do kill -- "-$job" 2>/dev/null || true; done
  wait
  [ ! -d "$run_folder" ] || IN_REGENT_UNIT=1 regent service stop
}

# Runs a command as a job in its own process group. Bash would delay its traps until the end of a foreground command.
interruptibly() {
  setsid "$@" &
  wait $!
}

"${0%/*}/check.sh"

# Regent's own locks are in /run, which containers do not share.
exec 8</var/lib/regent
if ! flock --nonblock 8; then
  echo "regent: another container is using this cluster's volume" >&2
  echo '  To run a command in that container, use: docker compose exec regent regent COMMAND' >&2
  exit 1
fi

"${0%/*}/delegate-cgroups.sh"

trap stop_cluster EXIT
if [ "${1:-}" != up ]; then
  regent "$@"
  exit
fi

trap 'exit 0' INT TERM
interruptibly regent "$@" || {
  status=$?
  # A daemon keeps repairing its cluster, and `regent recover` needs it.
  [ -S "$run_folder/daemon.sock" ] || exit "$status"
}
printf '\nOn the host, put "docker compose exec regent" before each command:\n  docker compose exec regent regent status\n'
# The health check waits for this file, so a healthy container has printed its URLs.
touch /run/regent-started
interruptibly sleep infinity
