/** Checks the site's own Mesos agents from a control host, which has the daemon's route and credentials. */
import { gatherSettings } from '../../../config/sources.ts';
import { hostCgroupVersion } from '../../../host/apache-mesos.ts';
import { examineAgents } from '../../../host/checks/agents.ts';
import type { Finding } from '../../../host/checks/result.ts';
import type { Placement } from '../part.ts';

export function examineSiteAgents({ paths }: Placement): Promise<readonly Finding[]> {
  const settings = gatherSettings({ config: paths.daemonConfig }, {}, { isGenerated: true });
  return examineAgents(settings, { cgroupVersion: hostCgroupVersion(), hasExecutorWrapper: false });
}
