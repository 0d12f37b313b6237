/** Whether Mesos would accept `mesos-principal` for the framework that the cluster already has. */
import { createEtcdJsonClient } from '../../adapters/clients/etcd-json.ts';
import { readMesosAccess } from '../../adapters/mesos/access.ts';
import { frameworkInfoOf } from '../../adapters/mesos/operator.ts';
import { frameworkIdKey } from '../../adapters/store/connection.ts';
import { infraEtcdFrom } from '../../adapters/store/infra-etcd.ts';
import { parseFrameworkId, readValue } from '../../adapters/store/values.ts';
import { errorMessageOf } from '../../domain/errors.ts';
import { principalSteps, requireSamePrincipal } from '../../domain/mesos/refusals.ts';
import type { Settings } from '../../domain/settings.ts';
import { ok, skipped, warning, type Result } from './result.ts';

/**
 * Resolves to `null` if the cluster has no framework, or if the infra etcd does not tell, which another check reports.
 *
 * @param timeoutMs applies to each server. Default: that of its client.
 * @throws {UsageError} if `mesos-principal` is set, and the framework has another principal or none
 */
export async function checkPrincipal({ mesos, infraEtcd, ...settings }: Settings, timeoutMs?: number): Promise<Result | null> {
  if (mesos === undefined || infraEtcd === undefined) return null;
  const frameworkId = await Promise.try(async () => {
    const etcd = createEtcdJsonClient(infraEtcdFrom(infraEtcd, settings), timeoutMs);
    const entry = await etcd.get(frameworkIdKey(settings.name));
    return entry && readValue(entry, parseFrameworkId);
  }).catch(() => null);
  if (frameworkId === null) return null;
  const info = await Promise.try(() => frameworkInfoOf(readMesosAccess({ ...settings, mesos }), frameworkId, timeoutMs)).catch(
    errorMessageOf,
  );
  if (info === undefined || typeof info === 'string')
    return skipped(`not compared with the framework's: ${info ?? `Mesos does not show ${frameworkId}`}`, principalSteps);
  // A master gives the principal of the login to a framework that names none.
  if (info.principal !== undefined && settings.mesosPrincipal === undefined)
    return warning(
      `the cluster's framework has the principal "${info.principal}", so Mesos refuses this daemon unless a proxy adds that login`,
      `Without such a proxy, set mesos-principal and mesos-secret-file. ${principalSteps}`,
    );
  requireSamePrincipal(info.principal, settings.mesosPrincipal);
  return ok("the same as the framework's");
}
