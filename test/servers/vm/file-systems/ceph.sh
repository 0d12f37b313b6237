#!/usr/bin/env bash
# Runs a CephFS with one monitor, one metadata server and an object store in memory. It runs outside the guest, where it is much faster.
set -euo pipefail
fsid=$(cat /proc/sys/kernel/random/uuid) osd=$(cat /proc/sys/kernel/random/uuid) monitor='[v2:10.9.9.254:3300,v1:10.9.9.254:6789]'

cat >/etc/ceph/ceph.conf <<CONF
[global]
fsid = $fsid
mon_host = $monitor
auth_cluster_required = none
auth_service_required = none
auth_client_required = none
run_dir = /tmp
log_file = /tmp/\$name.log
mon_data_avail_crit = 0
osd_objectstore = memstore
memstore_device_bytes = 8G
osd_pool_default_size = 1
osd_crush_chooseleaf_type = 0
mds_beacon_grace = 600
[osd]
public_addr = 10.9.9.254
cluster_addr = 10.9.9.254
[mds]
public_addr = 10.9.9.254
CONF

mkdir -p /var/lib/ceph/{mon/ceph-a,osd/ceph-0,mds/ceph-a}
monmaptool --create --fsid "$fsid" --addv a "$monitor" /tmp/monmap
ceph-mon -i a --mkfs --monmap /tmp/monmap
ceph-mon -i a -f &
ceph osd new "$osd"
ceph-osd -i 0 --mkfs --osd-uuid "$osd"
ceph-osd -i 0 -f &
for pool in metadata data; do ceph osd pool create "$pool" 4; done
ceph fs new share metadata data
exec ceph-mds -i a -f
