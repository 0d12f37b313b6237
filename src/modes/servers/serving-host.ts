/** Tells a host's storage keeper where Jupyter runs. */
import { createEtcdJsonClient } from '../../adapters/clients/etcd-json.ts';
import { storedRouteKey } from '../../domain/jupyter/jupyter-route.ts';
import { isWithin } from '../../util/ipv4.ts';
import { readPlacement } from './host-service/this-host.ts';
import { infraEtcdAccess } from './parts/etcd-access.ts';

const timeoutMs = 900;

/** The route's signature is not checked, because a wrong answer only costs a failover. */
export const servingHostFinder = (name: string) => async (): Promise<string | null> => {
  const placement = readPlacement(name);
  const stored = await createEtcdJsonClient(infraEtcdAccess(placement, 'daemon'), timeoutMs).get(storedRouteKey(name));
  const { address } = JSON.parse(stored?.value ?? '{}') as { readonly address?: string };
  return placement.deployment.hosts.find(({ pool }) => address !== undefined && isWithin(address, pool))?.name ?? null;
};
