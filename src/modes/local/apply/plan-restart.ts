/** Plans and checks the part of an `apply` that restarts the gateway or the daemons. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { probeGateway } from '../../../adapters/readiness.ts';
import { ownCertificate } from '../../../adapters/tls/own-certificate.ts';
import { applyChange } from '../../../api/routes/rollout.ts';
import { nextGeneration } from '../../../domain/changes/changes.ts';
import { isActive } from '../../../domain/changes/rollout.ts';
import { MachineError, RegentError } from '../../../domain/errors.ts';
import { etcdLimits } from '../../../domain/etcd/etcd-limits.ts';
import { metricsPorts } from '../../../domain/monitoring/metrics-ports.ts';
import { isOperational, type ClusterStatus } from '../../../domain/monitoring/status.ts';
import { parseInspect, parseListen, readSettings, requireSafeAddresses, type Settings } from '../../../domain/settings.ts';
import { valuesOf } from '../../../domain/settings/effective.ts';
import { flagsWhere, needsRestart, needsStep } from '../../../domain/settings/effects.ts';
import { withoutLogins } from '../../../domain/settings/topics/logins.ts';
import { backupPrograms, provideNeeds } from '../../../host/needs/needs.ts';
import type { Output } from '../../../util/output.ts';
import { isPortFree } from '../../../util/ports.ts';
import { kernelWaitOf } from '../../../operations/kernel-wait.ts';
import { localApi } from '../access/api.ts';
import { readClusterFiles } from '../access/cluster-files.ts';
import { unsupportedByDaemon } from '../../../api/errors.ts';
import { inspectAddress } from '../access/urls.ts';
import { servicesFolder, type LocalCluster } from '../description.ts';
import type { MergedSettings } from '../settings/merge-settings.ts';
import { authorityFileOf, certificateFolder, hasOwnCertificate } from '../lifecycle/certificate.ts';
import { checkGivenSettings } from '../lifecycle/check-settings.ts';
import { servicePid } from '../host/services.ts';
import { requireSameVersion } from '../versions/running.ts';
import type { Patch } from '../../../domain/changes/local-plan.ts';
import { requireNoRestart, type RestartRecord, type RolloutRecord } from './restart-record.ts';
import { labUrl } from '../../../daemon/lab-url.ts';
import type { Options } from '../../../config/options.ts';

export interface RestartPlan extends Pick<RestartRecord, 'from' | 'to'> {
  readonly warnings: readonly string[];
  /** Set if the settings need new containers. */
  readonly generation: number | undefined;
  /**
   * Checks the cluster again, and resolves to the first record.
   * @param containers the rollout that follows the restart, with any change of the image and the resources
   */
  readonly prepare: (containers: Pick<RolloutRecord, 'to' | 'update'> | null) => Promise<RestartRecord>;
}

/** The option of such a file restarts the daemon even if the path is the same, because the content may be new. */
const filesReadOnce = ['oidc-secret-file', 'mesos-secret-file', 'mesos-ca'];

/**
 * Resolves to `null` if no service needs a restart. Changes nothing until the plan is run.
 *
 * @param saved the named settings that need a restart, as they are to be saved
 * @throws {RegentError} if a value, a file or a port is unusable, or the cluster cannot take the change now
 */
export async function planRestart(merged: MergedSettings, saved: Patch, options: Options, output: Output): Promise<RestartPlan | null> {
  const { name } = merged.settings;
  const { cluster, settings: config } = readClusterFiles(name);
  const before = readSettings([{ place: (flag) => `the setting ${flag} of the running cluster`, values: config }]);
  const after = await resolve(cluster, merged.settings, before);
  const flags = flagsWhere(
    (spec) =>
      needsRestart(spec) &&
      (!isSame(before[spec.key], after[spec.key]) || (filesReadOnce.includes(spec.flag) && options[spec.key] !== undefined)),
  );
  // A file whose path is unchanged may have been edited.
  const namesFile = flagsWhere(({ isPath }) => isPath !== undefined).some((flag) => flag in saved);
  if (flags.length > 0 || namesFile) await checkGivenSettings({ ...merged, settings: after });
  if (flags.length === 0) return null;

  if (cluster.isVersioned !== true) throw unsupportedByDaemon();
  requireSameVersion(name);
  requireSafeAddresses(after);
  await checkNewPorts(before, after);
  const { rollout, applied } = await requireSettled(name);
  const patchOf = (settings: Settings): Patch => Object.fromEntries(flags.map((flag) => [flag, valuesOf(settings)[flag] ?? null]));
  const [from, to] = [patchOf(before), patchOf(after)];
  const etcdQuotaMib = etcdLimits(after.mem ?? applied?.memMib ?? 0, after.etcdQuota).quotaMib;
  if ('etcd-quota' in to) await localApi(name).call(applyChange, { etcdQuotaMib, dryRun: true });

  async function prepare(containers: Parameters<RestartPlan['prepare']>[0]): Promise<RestartRecord> {
    const status = await requireSettled(name);
    const current = readClusterFiles(name).settings;
    if (flagsWhere(needsRestart).some((flag) => current[flag] !== config[flag]))
      throw new RegentError('REGENT_NOT_NOW', 'another command has changed the settings', { next: 'Repeat this command.' });
    if (after.backupRepository !== undefined) await provideNeeds({ programs: backupPrograms }, output);
    const previous: RestartRecord['previous'] = {
      gatewayPid: servicePid(servicesFolder(cluster), 'gateway'),
      gatewayProblem: (await probeGateway(before)).reason,
      taskIds: status.containers.map(({ taskId }) => taskId),
      tlsFiles: Object.fromEntries(
        globSync(join(certificateFolder(name), '*.{pem,json}')).map((file) => [file, readFileSync(file, 'utf8')]),
      ),
    };
    const request = containers && {
      rollout: { ...containers, to: { ...containers.to, generation: nextGeneration(status.rollout) }, wait: kernelWaitOf(options) },
    };
    return { step: 'services', from, to, saved, previous, ...request };
  }
  const generation = needsStep(flags, 'rollout') ? nextGeneration(rollout) : undefined;
  return { from, to, warnings: warningsOf(flags, before, after), generation, prepare };
}

/** A switch without a default is off. */
const isSame = (one: unknown, other: unknown): boolean => isDeepStrictEqual(one ?? false, other ?? false);

/** Adds the values that a start derives from the user's. */
async function resolve({ name, mesos }: LocalCluster, settings: Settings, before: Settings): Promise<Settings> {
  const { cert, key } = ownCertificate(certificateFolder(name));
  const inspector = parseInspect(settings.inspect);
  const keepsPort = inspector?.port === 0 && inspector.address === parseInspect(before.inspect)?.address;
  return {
    ...settings,
    ...(hasOwnCertificate(settings) && { tlsCert: cert, tlsKey: key }),
    ...(mesos === 'embedded' && { mesosSecretFile: before.mesosSecretFile }),
    ...(settings.logins !== true && withoutLogins),
    inspect: keepsPort ? before.inspect : await inspectAddress(settings.inspect, undefined),
  };
}

function listenersOf({ inspect, apiListen = '', metrics, standbys }: Settings): readonly { flag: string; address: string; port: number }[] {
  const ports = metricsPorts(metrics, standbys);
  return [
    ...Object.entries({ inspect: parseListen(inspect), 'api-listen': parseListen(apiListen) }).flatMap(([flag, at]) =>
      at === null ? [] : { flag, ...at },
    ),
    ...(ports === null ? [] : [...ports.daemons, ports.gateway].map((port) => ({ flag: 'metrics', address: ports.address, port }))),
  ];
}

/** For a port that the restart frees, only the address can be checked. */
async function checkNewPorts(before: Settings, after: Settings): Promise<void> {
  const freed = new Set(listenersOf(before).map(({ port }) => port));
  for (const { flag, address, port } of listenersOf(after))
    if (!(await isPortFree(address, freed.has(port) ? 0 : port)))
      throw new MachineError(`--${flag}: cannot listen on ${address}:${port}`, { next: 'Choose another address or port.' });
}

/** In an unhealthy cluster, a faulty setting could not be detected. */
async function requireSettled(name: string): Promise<ClusterStatus> {
  requireNoRestart(name);
  const status = await localApi(name).status();
  if (isActive(status.rollout))
    throw new RegentError('REGENT_NOT_NOW', 'a rollout is in progress', { next: 'Wait for it with `./regent apply`.' });
  if (!isOperational(status))
    throw new RegentError('REGENT_NOT_NOW', `this change needs a healthy cluster: ${status.waitingFor[0] ?? status.state}`, {
      next: 'Check `./regent status`, or make the change with `./regent down` and `./regent up`.',
    });
  return status;
}

function warningsOf(flags: readonly string[], before: Settings, after: Settings): readonly string[] {
  const has = (...some: readonly string[]): boolean => some.some((flag) => flags.includes(flag));
  const authority = authorityFileOf(after);
  const inKernels = ['timezone', 'checkpoints', 'egress-proxy'].filter((flag) => has(flag));
  return [
    ...(has('logins') ? ['the token is replaced, and all sessions, personal tokens and invitations end, even after a rollback'] : []),
    ...(before.oidcIssuer !== undefined && has('oidc-issuer', 'oidc-client-id')
      ? ["the provider's refresh tokens are deleted, even after a rollback"]
      : []),
    ...(has('versions-size') ? ['earlier versions and deleted files that exceed versions-size are deleted for good'] : []),
    ...((before.tlsCert === undefined) === (after.tlsCert === undefined) ? [] : [`users must open Jupyter again, at ${labUrl(after)}`]),
    ...(authority !== null && has('tls-cert', 'host-names', 'inspect') ? [`browsers may have to import a new CA from ${authority}`] : []),
    ...(inKernels.length > 0 ? [`running kernels and terminals keep their ${inKernels.join(', ')} until they restart`] : []),
  ];
}
