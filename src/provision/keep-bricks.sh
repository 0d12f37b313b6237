#!/bin/bash
# Stored units execute this path.
exec /bin/bash "${0%/*}/../provision/gluster_guards/keep-bricks.sh" "$@"
