#!/bin/bash
# start-client.sh PORT SERVERS MOUNT_POINT COMMAND…: runs the GlusterFS client with the volfile servers, which are separated by spaces.
#
# The client moves to its next server only if the connection fails, so it would wait for half an hour on a glusterd that accepts
# connections but does not answer. Such servers move to the end of the list.
port=$1 mount_point=$3
read -ra servers <<<"$2"
shift 3

# An ONC RPC call (RFC 5531) of GlusterFS' ping procedure: record mark, id, CALL, RPC version, program, version, procedure, no credentials.
printf -v ping '\\x%s' 80 0 0 28  0 0 0 1  0 0 0 0  0 0 0 2  07 5b b8 6d  0 0 0 1  0 0 0 2  0 0 0 0 0 0 0 0  0 0 0 0 0 0 0 0

# Any reaction will do. A glusterd that requires TLS closes the connection.
is_unresponsive() {
  # shellcheck disable=SC2016 # The inner shell expands its arguments.
  timeout 2 bash --norc -c 'exec <>"/dev/tcp/$1/$2" && printf %b "$3" >&0 && read -rN 1' probe "$1" "$port" "$ping" 2>/dev/null
  [ $? = 124 ]
}

for _ in "${servers[@]}"; do
  is_unresponsive "${servers[0]}" || break
  echo "glusterd at ${servers[0]} is unresponsive; trying it last"
  servers=("${servers[@]:1}" "${servers[0]}")
done
exec "$@" "${servers[@]/#/--volfile-server=}" "$mount_point"
