#!/bin/bash
# disk-usage MIN_FREE: prints the free bytes of the root file system and, if they are below MIN_FREE, the bytes written since the
# container started. etcd's data is left out, because a replacement would need the same space.
read -r blocks block_size < <(stat -f -c '%a %S' /) || exit 1
free=$((blocks * block_size))
written=0
if ((free < $1)); then
  # Hard links are counted once.
  written=$(nice find / -xdev -path '/var/lib/etcd*' -prune -o -type f -cnewer /run/regent/init.pid -printf '%i %b\n' 2>/dev/null |
    awk '!seen[$1]++ { blocks += $2 } END { printf "%.0f", blocks * 512 }')
fi
echo "$free $written"
