#!/bin/bash
# Prints whether a recovery from this member is running or has failed, or else whether the member has data. etcd need not run.
if [ -e /run/regent/rebuild-unfinished ]; then
  if [[ $(sv status etcd) == down:* ]] && flock -sn /run/regent/rebuilding true; then echo failed; else echo recovering; fi
elif [ -d /var/lib/etcd/member ] || [ -d /var/lib/etcd-survivor ]; then
  echo present
else
  echo absent
fi
