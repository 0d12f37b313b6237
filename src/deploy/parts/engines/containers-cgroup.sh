#!/bin/sh
# Stored units execute this path.
exec /bin/sh "${0%/*}/../../../targets/servers/parts/engines/containers-cgroup.sh" "$@"
