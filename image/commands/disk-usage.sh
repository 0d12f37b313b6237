#!/bin/bash
# disk-usage MIN_FREE: prints the free bytes of the root file system and, if they are below MIN_FREE, the bytes written since the
# container started. etcd's data and the user's packages are left out, because a replacement would need the same space.
# Nothing counts while the kernel supervisor guards the disk.
measure() {
  read -r blocks block_size < <(stat -f -c '%a %S' /) || exit 1
  free=$((blocks * block_size))
}
# Installs stop above this threshold.
(umask 022 && echo "$1" >/run/regent/min-free-disk.new) && mv /run/regent/min-free-disk{.new,}
measure
written=0
if ((free < $1)); then
  # Frees the caches. The user controls the output, which must not reach the shell's arithmetic unchecked.
  packages=$(timeout 15 chpst -u regent:regent /usr/lib/regent/bin/regent-packages reclaim 2>/dev/null | head -c 32)
  [[ $packages =~ ^[1-9][0-9]{0,15}$ ]] || packages=0
  measure
fi
if ((free < $1)) && [[ ! -e /run/regent/kernels/disk-guarded ]]; then
  # Hard links are counted once.
  written=$(nice find / -xdev -path '/var/lib/etcd*' -prune -o -type f -cnewer /run/regent/init.pid -printf '%i %b\n' 2>/dev/null |
    awk '!seen[$1]++ { blocks += $2 } END { printf "%.0f", blocks * 512 }')
  written=$((written > packages ? written - packages : 0))
fi
echo "$free $written"
