#!/bin/bash
# kernels follow|list|save SECONDS EXTRA MAY_WAIT: the container's kernel supervisor.
case $1 in
  follow) exec tail -n 1 -F /run/regent/kernels/state.json 2>/dev/null ;;
  save) REGENT_SAVE_EXTRA_S=$3 REGENT_SAVE_MAY_WAIT=$4 exec /usr/lib/regent/kernels save "$2" ;;
  *) exec /usr/lib/regent/kernels "$@" ;;
esac
