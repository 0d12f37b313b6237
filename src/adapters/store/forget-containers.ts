/** Forgets containers that are all dead, while no daemon lives that could be in charge. */
import { createPublicKey } from 'node:crypto';
import { parseExposure } from '../../domain/exposure.ts';
import { createEtcdJsonClient, type EtcdServers, type Operation } from '../../clients/etcd-json.ts';
import { readSigned, signJson } from '../../protocols/signed-json.ts';
import { exposureKey } from './exposure-key.ts';
import { storeFailure } from './failure.ts';
import { formatKey, requireStoreFormat } from './store-format.ts';
import { isCorrupt } from './values.ts';

/**
 * Takes names, intents and the daemon's charge out of the infra etcd, and closes the address. What cannot be read goes, too: nothing is
 * believed, so nothing that other hands or a full disk have spoilt is in the way. Secrets stay.
 *
 * @param keyFile what the daemon's exposures are signed with
 * @param keepsFramework where the Mesos goes on in which the framework is registered
 * @throws {RegentError} `REGENT_STORE_UNREACHABLE`
 */
export async function forgetContainers(
  endpoints: EtcdServers,
  clusterName: string,
  keyFile: string,
  keepsFramework: boolean,
): Promise<void> {
  const signer = exposureKey(keyFile);
  const prefix = `/regent/${clusterName}/`;
  const etcd = createEtcdJsonClient(endpoints);
  const forget = (standing: { readonly key: string; readonly value: string }): readonly Operation[] => {
    const name = standing.key.slice(prefix.length);
    if (name.startsWith('secrets/') || standing.key === formatKey(clusterName)) return [];
    if (name === 'framework-id' && keepsFramework && !isCorrupt(standing)) return [];
    // Epochs only grow: a gateway may have heard of this one. The last container is not recorded, since a dead one needs no fencing.
    const signed = name === 'exposure' ? readSigned(createPublicKey(signer), standing.key, standing.value) : null;
    const exposure = signed === null ? null : parseExposure(signed);
    return [
      exposure === null
        ? { delete: standing.key }
        : { put: standing.key, value: signJson(signer, standing.key, JSON.stringify({ epoch: exposure.epoch + 1, container: null })) },
    ];
  };
  try {
    const { keys } = await etcd.list(prefix);
    requireStoreFormat(keys.find(({ key }) => key === formatKey(clusterName)));
    const operations = keys.flatMap(forget);
    if (operations.length > 0) await etcd.transaction([], operations);
  } catch (error) {
    throw storeFailure(endpoints, error);
  }
}
