/** Upgrades a deployment with `run`. The operator manages its processes, so Regent can replace only the containers. */
import { readMesosAccess } from '../../adapters/mesos/access.ts';
import { RegentError, UsageError } from '../../domain/errors.ts';
import { requireClosedAgents } from '../../domain/mesos/open-agents.ts';
import { readSettings } from '../../domain/settings.ts';
import { probeAgents } from '../../host/open-agents.ts';
import { version } from '../../util/installation.ts';
import type { Options } from '../../config/options.ts';
import { kernelWaitOf } from '../../operations/kernel-wait.ts';
import type { Output } from '../../util/output.ts';
import { describePlan, planRollout, rollOut } from '../../operations/rollout.ts';
import { sourcesOf } from '../../config/sources.ts';
import { requireUpgradable, type UpgradePlan } from '../../operations/upgrade-plan.ts';
import { upgradeNeedsFile } from '../../operations/misplaced.ts';
import type { Cluster } from '../../operations/target.ts';

const imageStep = "make this version's node image available on every agent, and set it as `image` in the configuration file";

export async function planUpgrade({ name, api }: Cluster, options: Options, output: Output): Promise<UpgradePlan> {
  const { version: from, isLocal, host } = await api.status();
  if (host !== undefined) throw upgradeNeedsFile(name);
  if (isLocal === true)
    throw new UsageError('the services and images of a local cluster are on its host', { next: 'Run upgrade there, with --name.' });
  const advice = 'Take a backup, run `./regent down --config FILE`, and start the daemons and gateways with this version and its image.';
  requireUpgradable(name, from, advice);
  const versions = { name, from, to: version };
  if (from.localeCompare(version, 'en', { numeric: true }) > 0)
    throw new RegentError('REGENT_DOWNGRADE', `the cluster ${name} runs Regent ${from}, which is newer than this command (${version})`, {
      next: 'Nothing was changed. Use a newer version of Regent.',
    });
  const { image, mesos, ...settings } = readSettings(sourcesOf(options, process.env));
  if (from !== version) {
    if (mesos !== undefined && settings.containerizer === 'mesos')
      requireClosedAgents(await probeAgents(readMesosAccess({ ...settings, mesos })));
    const steps = [
      ...(mesos === undefined
        ? ["repeat this command with the daemon's --config FILE, to check that the Mesos agents require a login"]
        : []),
      `install Regent ${version} on the hosts of the daemons and gateways`,
      'restart the daemons with it, standbys first; the containers keep running',
      'restart the gateways with it, one at a time',
      imageStep,
      'repeat this command with --config FILE to replace the containers',
    ];
    const error = new RegentError('REGENT_MANUAL_UPGRADE', 'Regent cannot restart the daemons and gateways that you run', {
      next: 'Nothing was changed. Follow the steps that --dry-run lists.',
    });
    return { ...versions, strategy: 'manual', steps, notes: [], run: () => Promise.reject(error) };
  }
  const steps = image === undefined ? [] : describePlan(await planRollout(api, { image }));
  const notes = ['Only the active daemon was checked. Restart any standby or gateway that still runs another version.'];
  if (steps.length > 0)
    return { ...versions, strategy: 'rolling', steps, notes, run: () => rollOut(api, { image, ...kernelWaitOf(options) }, output) };
  return { ...versions, strategy: 'none', steps, notes: [...notes, `To replace the containers, ${imageStep} of this command.`] };
}
