#!/bin/sh
# The `regent` command of a versioned copy. It installs nothing and needs no network.
root=$(dirname "$(readlink -f "$0")")
export REGENT_CACHE="$root/.cache" NODE_COMPILE_CACHE="$root/.cache/compile" PATH="$PATH:/usr/sbin:/sbin"
exec "$root/node_modules/.bin/node" "$root/src/bin/regent.ts" "$@"
