#!/bin/sh
# Stored units execute this path.
exec /bin/sh "${0%/*}/../../../modes/servers/parts/engines/containers-cgroup.sh" "$@"
