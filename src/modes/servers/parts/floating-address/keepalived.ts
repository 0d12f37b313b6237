/** The configuration of keepalived; see keepalived.conf(5). */
import { join } from 'node:path';
import type { Placement } from '../../part.ts';
import type { HostPaths } from '../../paths.ts';
import { otherControlHosts } from '../support.ts';

/** Contains 1 while this host must not hold the address, and otherwise 0. */
export const faultFile = (paths: HostPaths): string => join(paths.run, 'gateway-fault');

/** 1 to 255, and distinct for the addresses of one /24. */
export const routerId = (floatingAddress: string): number => Number(floatingAddress.split('.')[3]) || 255;

/**
 * A returning host does not take the address back, because that would close every WebSocket. The priorities differ so that only one
 * backup takes over. Repeated gratuitous ARP corrects clients that an isolated host has misdirected.
 */
export function keepalivedConfig(placement: Placement, floatingAddress: string): string {
  const { host, paths } = placement;
  const peers = otherControlHosts(placement).map(({ address }) => address);
  return `global_defs {
  router_id ${host.name}
  vrrp_version 3
  max_auto_priority -1
}
track_file gateway {
  file "${faultFile(paths)}"
  weight 0
  init_file 1
}
vrrp_instance gateway {
  state BACKUP
  nopreempt
  interface ${host.device}
  virtual_router_id ${routerId(floatingAddress)}
  priority ${340 - 100 * Number(host.seat)}
  advert_int 0.25
  garp_master_delay 1
  garp_master_refresh 2
  unicast_src_ip ${host.address}
  check_unicast_src
  unicast_peer {
    ${peers.join('\n    ')}
  }
  virtual_ipaddress {
    ${floatingAddress}/32
  }
  track_file {
    gateway weight 0
  }
}
`;
}
