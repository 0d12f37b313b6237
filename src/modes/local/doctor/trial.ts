/** The checks that run a temporary cluster. */
import { readFileSync } from 'node:fs';
import type { Settings } from '../../../domain/settings.ts';
import { missingPrograms } from '../../../host/checks/host.ts';
import { programPackages } from '../../../host/needs/cluster-host.ts';
import { isRoot, needsRoot } from '../lifecycle/host-checks.ts';
import { TrialCluster, type DockerFeatures } from './trial-cluster.ts';
import { error, failure, ok, runChecks, skipped, warning, type Finding, type Result } from '../../../host/checks/result.ts';

/** After an error in one of these checks, the trial would only repeat it. */
const prerequisites = ['cpu', 'state-disk', 'programs', 'docker', 'forwarding', 'networking', 'overlay', 'fuse', 'cgroups', 'pool'];
const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** @param earlier the findings of the other checks */
export async function runTrial(settings: Settings, earlier: readonly Finding[]): Promise<readonly Finding[]> {
  const obstacle = obstacleOf(earlier);
  if (obstacle !== null) return [{ id: 'trial', ...obstacle }];
  // A signal takes effect after the trial cluster is removed.
  let received: NodeJS.Signals | undefined;
  const defer = (signal: NodeJS.Signals): void => void (received = signal);
  for (const signal of signals) process.on(signal, defer);
  try {
    return await TrialCluster.run(settings, (trial) => tryInOrder(trial, () => received !== undefined));
  } catch (cause) {
    return [{ id: 'trial', ...failure(cause) }];
  } finally {
    for (const signal of signals) process.off(signal, defer);
    if (received !== undefined) process.kill(process.pid, received);
  }
}

function obstacleOf(earlier: readonly Finding[]): Result | null {
  if (!isRoot) return needsRoot;
  const failed = earlier.find(({ id, status }) => status === 'error' && prerequisites.includes(id));
  if (failed !== undefined) return skipped(`no trial cluster, because of the error in ${failed.id}`, 'Fix it, then repeat this command.');
  if (missingPrograms(Object.keys(programPackages)).length === 0) return null;
  return skipped('no trial cluster without the missing programs', '`./regent image` installs them. Then repeat this command.');
}

async function tryInOrder(trial: TrialCluster, isInterrupted: () => boolean): Promise<readonly Finding[]> {
  const steps = {
    'trial-network': async () => ok((await trial.connect()).length === 0 ? 'agents connect' : 'agents connect through the firewall'),
    'trial-storage': async () => ok(`runit starts services, and ${await trial.share()} stores a file`),
    'trial-container': async () => rateDocker(await trial.runContainer()),
  };
  const findings: Finding[] = [];
  for (const [id, step] of Object.entries(steps)) {
    if (isInterrupted() || findings.some(({ status }) => status === 'error'))
      findings.push({ id, ...skipped('needs the step before it', 'Fix that error, then repeat this command.') });
    else findings.push(...(await runChecks({ [id]: step })).map(withoutTrialHints));
  }
  return findings;
}

/** The trial cluster and its logs are gone by the time the user reads the fix. */
function withoutTrialHints(finding: Finding): Finding {
  if (finding.status !== 'error' || !/regent logs|^Check that file/.test(finding.fix)) return finding;
  return { id: finding.id, ...error(finding.message, 'Fix that cause, then repeat this command.') };
}

function rateDocker({ ServerVersion, MemoryLimit, SwapLimit, PidsLimit }: DockerFeatures): Result {
  const hasSwap = !/^SwapTotal:\s+0 /m.test(readFileSync('/proc/meminfo', 'utf8'));
  const missing = Object.entries({ memory: MemoryLimit, swap: SwapLimit || !hasSwap, processes: PidsLimit }).filter(([, has]) => !has);
  if (missing.length === 0) return ok(`Docker ${ServerVersion} runs a container with limits`);
  return warning(
    `Docker cannot limit a container's ${missing.map(([resource]) => resource).join(' or ')}`,
    'Boot with cgroup v2, and without cgroup_disable or swapaccount=0.',
  );
}
