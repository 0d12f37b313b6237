#!/bin/bash
# probe-storage [WRAPPER…]: writes and reads a file among the notebooks, and removes stale probe files.
# Runs as the notebook user, because root can write where that user cannot.
exec "$@" chpst -u regent:regent sh <<'PROBE'
folder=/shared/notebooks
ls -d $folder >/dev/null || exit 1
find $folder -maxdepth 1 -name '.probe-*' -mmin +1 -delete
file=$folder/.probe-$$
echo probe > $file && [ "$(cat $file)" = probe ] && rm -f $file
PROBE
