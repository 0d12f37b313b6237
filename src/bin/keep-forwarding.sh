#!/bin/bash
# keep-forwarding.sh DEVICE: keeps IPv4 forwarding enabled on the mesh device and on Calico's links.
# Writing 0 to ip_forward disables it on every link. A file in sysctl.d cannot prevent that, because `sysctl -p` reads only sysctl.conf.
set -u
device=$1

restore() {
  local switch value
  for switch in /proc/sys/net/ipv4/conf/{"$device",vxlan.calico,cali*}/forwarding; do
    # A link may be missing, or disappear at any time.
    if { read -r value <"$switch" && [ "$value" = 0 ] && echo 1 >"$switch"; } 2>/dev/null; then echo "$switch was 0; restored it"; fi
  done
}

ip -4 monitor netconf | {
  restore
  # The timeout, whose status is above 128, covers a change before the monitor has subscribed.
  while read -rt 5 || [ $? -gt 128 ]; do restore; done
}
