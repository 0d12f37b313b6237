#!/bin/bash
# survey.sh INSTALL CONFIG RECORD SECRETS: prints facts about this host, one "KEY VALUE" per line. Changes nothing.
set -u
shopt -s nullglob
install=$1 config=$2 record=$3 secrets=$4

# The free MiB and the mount point.
disk_of() {
  local path=$1
  until [ -e "$path" ]; do path=$(dirname "$path"); done
  df --block-size=1M --output=avail,target "$path" | tail -n 1
}

sed -n 's/"//g; s/^ID=/os /p; s/^VERSION_ID=/release /p' /etc/os-release
echo "architecture $(uname -m)"
echo "kernel $(uname -r)"
echo "hostname $(uname -n)"
# Clones share a machine id, and system containers may share a boot id.
echo "machine $(cat /proc/sys/kernel/random/boot_id) $(readlink /proc/self/ns/net)"
echo "connection ${SSH_CONNECTION:-}"
[ ! -d /run/systemd/system ] || echo 'systemd yes'
if [ -d /sys/module/wireguard ] || modprobe --dry-run --quiet wireguard 2>/dev/null; then echo 'wireguard yes'; fi
echo "links $(ip -json -4 address)"
echo "ipv6-links $(ip -json -6 address)"
echo "routes $(ip -json -4 route)"
sed -n 's/^nameserver\s\+/nameserver /p' /etc/resolv.conf /run/systemd/resolve/resolv.conf 2>/dev/null
ss --no-header --listening --numeric --tcp --udp --processes | sed 's/^/listener /'
echo "install-disk $(disk_of "$install")"
echo "data-disk $(disk_of "$record")"
echo "store-disk $(disk_of "${record%/*}/ceph")"
for path in "$install"/{versions,modules,etcd,images,engines}/*; do echo "artifact ${path#"$install"/}"; done
for path in "$install"/engines/*/.installed; do echo "engine $(dirname "$path")"; done
[ ! -e "$install/installing" ] || echo 'installing yes'
[ ! -e "$install/packages" ] || sed 's/^/package /' "$install/packages"
[ ! -e "$config/ledger.json" ] || echo 'installed yes'
for path in "${config%/*}"/regent-*/ledger.json; do
  path=${path%/*}
  [ "$path" = "$config" ] || echo "other-cluster ${path##*/regent-}"
done
[ ! -e "$record" ] || echo "record $(base64 --wrap=0 "$record")"
[ ! -e "$secrets" ] || echo "secrets $(base64 --wrap=0 "$secrets")"
