/** Checks a site's own Mesos agents before an upgrade, after which the daemon would launch nothing beside an open one. */
import { errorMessageOf } from '../../../domain/errors.ts';
import { closeAgentsFix, openAgentsError } from '../../../domain/mesos/open-agents.ts';
import type { Finding } from '../../../host/checks/result.ts';
import type { Deployment } from '../deployment.ts';

/**
 * @param examine runs the check of `doctor` on a control host, with the version that is installed there
 * @throws {RegentError} `REGENT_OPEN_AGENTS`
 */
export async function checkSiteAgents(
  running: Pick<Deployment, 'mesos' | 'version'>,
  target: Pick<Deployment, 'version'>,
  examine: () => Promise<readonly Finding[]>,
  warn: (message: string) => void,
): Promise<void> {
  if (running.mesos.kind !== 'external' || running.version === target.version) return;
  const findings = await examine().catch((cause: unknown) => [{ id: 'agent-flags', status: 'skipped', message: errorMessageOf(cause) }]);
  const open = findings.find(({ id }) => id === 'agent-api');
  if (open !== undefined) throw openAgentsError(open.message, `Nothing was changed. ${closeAgentsFix} Then repeat this command.`);
  const unread = findings.find(({ id, status }) => id === 'agent-flags' && status === 'skipped');
  if (unread !== undefined) warn(`not checked whether every Mesos agent requires a login: ${unread.message}`);
}
