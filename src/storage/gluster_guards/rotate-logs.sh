#!/bin/bash
# rotate-logs.sh FOLDER MAX_BYTES: empties each larger log below FOLDER, and keeps its end, up to twice that size, as NAME.1.
# GlusterFS keeps its logs open for appending, so they are truncated in place. A line that is written just before that can be lost.
set -u
umask 077
folder=$1 max_bytes=$2

find "$folder/" -type f -name '*.log' -size "+${max_bytes}c" -print0 | while read -rd '' log; do
  # On a full disk the copy fails, and the space matters more than the log.
  tail --bytes=$((2 * max_bytes)) "$log" >"$log.1"
  : >"$log"
done
