/** The networks and addresses of a deployment, which its containers must not reach through the egress proxy. */
import { setTimeout as delay } from 'node:timers/promises';
import { isAddress } from '../../domain/egress/addresses.ts';
import { parseHostEntry } from '../../domain/settings/host-list.ts';
import type { Deployment, Host } from './deployment.ts';
import { askHost, type OpenHost } from './protocol.ts';

/** The proxy starts only after this wait, so a frozen host must not prolong it. */
const waitMs = 1_500;
const replyTimeoutMs = 20_000;

/** The SSH address may belong to no interface, as with a cloud's public addresses. */
const recordedAddresses = ({ address, otherAddresses = [], ssh }: Host): readonly string[] =>
  [address, ...otherAddresses, parseHostEntry(ssh)?.hostname ?? ''].filter(isAddress);

/**
 * Returns a reader that adds the hosts' present addresses to those of the last deploy. A late reply counts for the next call. A host that
 * is down adds nothing.
 */
export function deployedNetworksReader(read: () => Deployment, open: OpenHost): () => Promise<readonly string[]> {
  const reported = new Set<string>();
  const ask = async (host: Host): Promise<void> => {
    for (const address of await askHost(open(host), 'addresses', AbortSignal.timeout(replyTimeoutMs)))
      if (isAddress(address)) reported.add(address);
  };
  return async () => {
    const { hosts, floatingAddress, meshNetwork, pool } = read();
    await Promise.race([Promise.allSettled(hosts.map(ask)), delay(waitMs)]);
    return [meshNetwork, pool, ...hosts.flatMap(recordedAddresses), ...reported, ...(floatingAddress === null ? [] : [floatingAddress])];
  };
}
