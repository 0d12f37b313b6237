import { statSync } from 'node:fs';
import { basename } from 'node:path';
import { tryCommand } from '../../../util/process.ts';
import { servicesFolder, type LocalCluster } from '../description.ts';
import { servicePid } from '../host/services.ts';
import { attempt } from '../../../util/attempt.ts';
import { tryRead } from '../../../util/files.ts';

/** The names of the links in an agent's network namespace; `null` if they cannot be listed. */
export async function agentLinks(cluster: LocalCluster, agentName: string): Promise<ReadonlySet<string> | null> {
  const agent = cluster.agents.find(({ name }) => name === agentName);
  if (agent === undefined) return null;
  const felix = servicePid(servicesFolder(cluster), `felix-${agentName}`);
  const links = felix === null ? null : linksSeenBy(felix, agent.netns);
  if (links !== null) return links;
  const { exitCode, stdout } = await tryCommand('ip', ['-n', basename(agent.netns), '-j', 'link', 'show']);
  return exitCode === 0 ? new Set((JSON.parse(stdout) as { ifname: string }[]).map(({ ifname }) => ifname)) : null;
}

/** Cheaper than starting `ip`. `null` if the process has exited or has not entered the namespace yet. */
function linksSeenBy(pid: number, netns: string): ReadonlySet<string> | null {
  const isInside = attempt(() => statSync(`/proc/${pid}/ns/net`).ino === statSync(netns).ino);
  const devices = isInside === true ? tryRead(`/proc/${pid}/net/dev`) : null;
  return devices === null ? null : new Set(devices.match(/\S+(?=:)/g));
}
