#!/bin/bash
# probe-storage [--sweep] [WRAPPER…]: writes and reads a file among the notebooks. --sweep also removes stale probe files.
# Runs as the notebook user, because root can write where that user cannot. Paths are relative, because each component costs a lookup.
stale=keep
if [ "${1-}" = --sweep ]; then stale=delete && shift; fi
exec "$@" chpst -u regent:regent sh -s $stale <<'PROBE'
folder=/shared/notebooks
# Nothing is written to a folder of the host, or swept there.
if [ -d /mnt/regent/notebook-dir ]; then
  [ -e /usr/share/regent/supports-notebook-dir ] || { echo 'the node image is too old for notebook-dir' >&2; exit 1; }
  [ -w /mnt/regent/notebook-dir ] && [ "$(stat -c %h /mnt/regent/notebook-dir)" != 0 ] ||
    { echo 'the notebook folder is deleted, unmounted or read-only' >&2; exit 1; }
  folder=/shared/.jupyter
fi
# `ls` reports the reason, which `cd` omits.
cd $folder || {
  if [ "$(stat -L -c %a /shared)" = 0 ]; then echo 'the share is not mounted' >&2; else ls $folder/. >/dev/null; fi
  exit 1
}
[ "$1" = keep ] || find . -maxdepth 1 -name '.probe-*' -mmin +1 -delete
read -r id < /proc/sys/kernel/hostname
file=.probe-$id-$$
# The shell reads byte by byte, so the content is a single newline.
echo > "$file" && read -r line < "$file" && [ -z "$line" ] && exec unlink "$file"
PROBE
