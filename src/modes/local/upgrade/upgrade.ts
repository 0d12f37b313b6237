/** Chooses how to upgrade a local cluster. */
import { RegentError } from '../../../domain/errors.ts';
import { formats } from '../../../domain/formats.ts';
import { hint } from '../../../domain/hint.ts';
import { settingSpecs } from '../../../domain/settings.ts';
import { installationRoot } from '../../../util/installation.ts';
import { settlePendingChange } from '../apply/pending-change.ts';
import { clusterPids } from '../host/cgroups.ts';
import { readDescription, requireKnownState, type LocalCluster } from '../description.ts';
import { withLock } from '../../../util/lock.ts';
import { chooseStrategy, etcdMinorOf } from '../../../host/versions/compatibility.ts';
import { commandVersion } from '../../../host/versions/manifest.ts';
import { usesGluster } from '../share/choice.ts';
import { versions } from '../versions/store.ts';
import { readConfig } from '../access/cluster-files.ts';
import { requireRoot } from '../../../util/require-root.ts';
import { kernelWaitOf, type KernelWaitRequest } from '../../../operations/kernel-wait.ts';
import type { Output } from '../../../util/output.ts';
import { requireUpgradable, runIfApproved, type UpgradePlan, type ApproveUpgrade } from '../../../operations/upgrade-plan.ts';
import { canResumeRestart, planRestart, stopAndStart } from './by-restart.ts';
import { planRolling } from './rolling.ts';
import type { Options } from '../../../config/options.ts';
import { provideNeeds } from '../../../host/needs/needs.ts';
import { checkHostFor, clusterPrograms } from '../../../host/needs/cluster-host.ts';
import { requireNoRestart } from '../apply/restart-record.ts';
import { upgradeLock } from './record.ts';

/** Upgrades a local cluster. Holds a lock from planning to the end, so that only one upgrade of the cluster runs. */
export async function upgradeLocal(name: string, options: Options, output: Output, approve: ApproveUpgrade): Promise<UpgradePlan> {
  requireRoot();
  if (options['dryRun'] !== true) {
    checkHostFor('upgrade');
    // The plan checks for these. The other needs are installed when it runs.
    await provideNeeds({ programs: clusterPrograms }, output);
  }
  const upgrade = async (): Promise<UpgradePlan> => runIfApproved(await planLocal(name, kernelWaitOf(options), output), approve, output);
  return withLock(upgradeLock(name), 0, upgrade);
}

async function planLocal(name: string, wait: KernelWaitRequest, output: Output): Promise<UpgradePlan> {
  requireKnownState(name);
  if (canResumeRestart(name)) return stopAndStart(name, null, wait, output);
  // If the daemon does not respond, the health check reports it.
  await settlePendingChange(name).catch(() => undefined);
  const cluster = readDescription(name);
  const config = readConfig(name);
  const hasProcesses = clusterPids(name).length > 0;
  if (cluster === null || config === null || !hasProcesses)
    throw new RegentError('REGENT_NOT_UP', `the cluster ${name} is not running on this machine`, {
      next: hasProcesses
        ? `It started only in part. Run ${hint('down', name)}, then ${hint('up', name)}.`
        : `${hint('up', name)} starts it with this version.`,
    });
  requireNoRestart(name);
  const running = cluster.isVersioned === true ? versions.current(name) : null;
  const advice = `Run ${hint('down', name)}, which keeps the data and the settings, and then ${hint('up', name)}.`;
  requireUpgradable(name, running?.id, advice);
  const withAdvice = (plan: UpgradePlan): UpgradePlan =>
    plan.strategy === 'none' ? plan : { ...plan, notes: [...plan.notes, ...egressModeAdvice(cluster)] };
  const strategy = chooseStrategy(
    { ...running, etcdMinor: etcdMinorOf(versions.path(running.id)) },
    { id: commandVersion(), formats, etcdMinor: etcdMinorOf(installationRoot) },
    Object.keys(config).filter((key) => !settingSpecs.some(({ flag }) => flag === key)),
  );
  const plan = strategy === 'restart' || usesGluster(cluster) ? planRestart : planRolling;
  return withAdvice(await plan(cluster, running.id, wait, output));
}

function egressModeAdvice({ name, egressMode }: LocalCluster): readonly string[] {
  if (egressMode === 'routed') return [];
  const restart = `${hint('down', name)} and ${hint('up --egress-mode routed', name)}`;
  return [`egress stays proxy-only. For databases and other TCP clients, read docs/guides/egress.md, then run ${restart}.`];
}
