#!/bin/bash
# start-gateway.sh PORT COMMAND_FILE: starts a gateway and makes it the unit's main process once it listens. On a reload both gateways
# share the port until the previous one has finished its requests, so no connection is refused. The file has one argument per line.
set -eu
port=$1
mapfile -t command <"$2"

"${command[@]}" &
gateway=$!
trap 'kill "$gateway"; exit 1' TERM
until [[ $(ss -Hltnp "sport = :$port") == *"pid=$gateway,"* ]]; do
  kill -0 "$gateway"
  sleep 0.2
done

echo "$gateway" >"${PIDFILE:?}"
if [ -n "${MAINPID:-}" ]; then kill -USR2 "$MAINPID"; fi
