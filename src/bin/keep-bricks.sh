#!/bin/bash
# Supervises a host's GlusterFS brick.
exec /bin/bash "$(dirname "$(readlink -f "$0")")/../storage/gluster_guards/keep-bricks.sh" "$@"
