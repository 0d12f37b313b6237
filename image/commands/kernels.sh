#!/bin/bash
# kernels supported|follow|list|save SECONDS EXTRA MAY_WAIT|end: the container's kernel supervisor. Prints nothing in an image that has none.
[ -x /usr/lib/regent/kernels ] || exit 0
case $1 in
  supported) echo yes ;;
  follow) exec tail -n 1 -F /run/regent/kernels/state.json 2>/dev/null ;;
  # An image before 0.7.0 would reject another argument.
  save) REGENT_SAVE_EXTRA_S=$3 REGENT_SAVE_MAY_WAIT=$4 exec /usr/lib/regent/kernels save "$2" ;;
  *) exec /usr/lib/regent/kernels "$@" ;;
esac
