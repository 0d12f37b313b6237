#!/bin/bash
# probe-storage [--sweep] [WRAPPER…]: writes and reads a file among the notebooks. --sweep also removes stale probe files.
# Runs as the notebook user, because root can write where that user cannot. Paths are relative, because each component costs a lookup on
# every replica.
stale=keep
if [ "${1-}" = --sweep ]; then stale=delete && shift; fi
exec "$@" chpst -u regent:regent sh -s $stale <<'PROBE'
# `ls` reports the reason, which `cd` omits.
cd /shared/notebooks || { ls /shared/notebooks/. >/dev/null; exit 1; }
[ "$1" = keep ] || find . -maxdepth 1 -name '.probe-*' -mmin +1 -delete
read -r id < /proc/sys/kernel/hostname
file=.probe-$id-$$
# The shell reads byte by byte, so the content is a single newline.
echo > "$file" && read -r line < "$file" && [ -z "$line" ] && exec unlink "$file"
PROBE
