#!/bin/bash
# start-etcd [FORMED_AT_MS]: reads the snapshot key (one line), then etcd's environment. With an argument, seeds an initial member.
set -e
exec 8> /run/regent/starting-etcd
flock 8
cd /etc/regent
read -r key
# etcd.env appears only after the data is in place, because a health check starts any etcd that has one.
cat > etcd.env.new
if [ $# -gt 0 ]; then echo "$key" | /usr/lib/regent/seed-etcd "$1"; fi
if cmp -s etcd.env.new etcd.env && [[ $(sv status etcd) == run:* ]]; then exit 0; fi
# Only at the first start is the member list current.
if [ ! -e etcd.env ] && [ -L /var/lib/etcd ]; then /usr/lib/regent/forget-dead-members >&2; fi
mv etcd.env.new etcd.env
flock -s /run/regent/rebuilding sv up etcd >&2
