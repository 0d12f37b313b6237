#!/bin/bash
# measure-brick.sh BRICK: prints "brick MIB FILES", or nothing if the GlusterFS brick is missing or emptied. Changes nothing.
set -u
[ -d "$1/.glusterfs" ] && [ -n "$(find "$1/" -mindepth 1 -maxdepth 1 ! -name '.glusterfs*' -print -quit)" ] || exit 0
# A file may be deleted meanwhile.
total() { du --summarize --exclude="$1/.glusterfs" "$2" "$1/" 2>/dev/null | cut -f 1; }
echo "brick $(total "$1" --block-size=1M) $(total "$1" --inodes)"
