#!/bin/bash
# configure-mesh.sh DEVICE CONFIG: applies the peers, $ADDRESS, $MTU and the route to $POOL without interrupting existing tunnels.
set -eu
device=$1 config=$2

# wireguard-go creates the device shortly after it starts.
for _ in {1..200}; do
  if wg show "$device" >/dev/null 2>&1; then break; fi
  sleep 0.05
done

wg syncconf "$device" "$config"
ip address replace "${ADDRESS:?}/24" dev "$device"
ip link set "$device" mtu "${MTU:?}" up
if [ -n "${POOL:-}" ]; then
  # Calico's routes to this host's containers are more specific.
  ip route replace "$POOL" dev "$device" src "$ADDRESS"
  # Proxy ARP answers for the containers' gateway only if the host has a route to it, and there may be no default route.
  [ -n "$(ip route show 169.254.1.1/32 dev "$device")" ] || ip route append 169.254.1.1/32 dev "$device" metric 4096
  echo 1 >/proc/sys/net/ipv4/ip_forward
fi
