#!/bin/bash
# lock.sh LOCK RECORD OWNER: takes the lock and prints "locked RECORD", or prints "busy OWNER".
# The lock lasts while lines arrive on standard input, so a lost workstation releases it.
set -eu
umask 077
exec 9>>"$1"
if ! flock --wait 2 9; then
  echo "busy $(cat "$1")"
  exit
fi
echo "$3" >"$1"
echo "locked $([ ! -e "$2" ] || base64 --wrap=0 "$2")"
while read -r -t 60; do :; done
