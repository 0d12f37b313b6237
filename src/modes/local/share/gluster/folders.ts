/** The private folders of each agent's glusterd, and the script that enters them. */
import { globSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { writeExecutable } from '../../../../util/files.ts';
import { agentFolders, nameBinds, writeEnter, type Bind } from '../../agents/agent-mounts.ts';
import type { LocalAgent, LocalCluster } from '../../description.ts';

export function createGlusterFolders(cluster: LocalCluster): void {
  for (const agent of cluster.agents) {
    const run = join(cluster.runDir, 'agents', agent.name);
    const folders = agentFolders(cluster, agent);
    const logs = join(cluster.logDir, `glusterd-${agent.name}`, 'parts');
    for (const folder of [folders.glusterRun, logs, folders.glusterState, folders.brick]) mkdirSync(folder, { recursive: true });
    writeExecutable(join(run, 'gsyncd'), gsyncdStub(cluster.agents.filter((other) => other !== agent)));
    const gsyncd = gsyncdPaths().map((path): Bind => [join(run, 'gsyncd'), path]);
    // /run is bound last, because it hides the sources of the other mounts.
    writeEnter(folders.enterGluster, agent, [
      ...nameBinds(run),
      ...gsyncd,
      [folders.glusterState, '/var/lib/glusterd'],
      [logs, '/var/log/glusterfs'],
      [folders.glusterRun, '/run'],
    ]);
  }
}

/** The paths of glusterd's geo-replication program. Empty if its Debian package is not installed. */
function gsyncdPaths(): readonly string[] {
  return globSync(['/usr/lib/*/glusterfs/gsyncd', '/usr/libexec/glusterfs/gsyncd']);
}

/**
 * A stub for gsyncd. At startup glusterd runs this geo-replication program a dozen times, which costs 2 s for an unused feature.
 *
 * The first run (`--version`) comes after glusterd listens and before it connects to its peers. The stub uses it to wait for the peers,
 * because glusterd retries a failed connection only after 3 s.
 */
function gsyncdStub(peers: readonly LocalAgent[]): string {
  const calls = peers.map(({ address }) => `until : >/dev/tcp/${address}/24007; do sleep 0.02; done`).join('; ');
  return [
    '#!/bin/sh',
    '[ "$1" = --version ] || exit 0',
    ...(calls === '' ? [] : [`timeout 1 bash --norc -c '${calls}' 2>/dev/null`]),
    'echo gsyncd',
    '',
  ].join('\n');
}
