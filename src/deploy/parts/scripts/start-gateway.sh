#!/bin/bash
# Stored units execute this path.
exec /bin/bash "${0%/*}/../../../modes/servers/parts/scripts/start-gateway.sh" "$@"
