#!/bin/bash
# Stored units execute this path.
exec /bin/bash "${0%/*}/../storage/gluster_guards/keep-bricks.sh" "$@"
