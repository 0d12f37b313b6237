/** No storage process needs a peer's glusterd to restart. */
import assert from 'node:assert/strict';
import { existsSync, globSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { countOnlineBricks } from '../../../../src/storage/bricks.ts';
import { readClusterFiles } from '../../../../src/modes/local/access/cluster-files.ts';
import { agentFolders } from '../../../../src/modes/local/agents/agent-mounts.ts';
import { brickOf } from '../../../../src/modes/local/share/gluster/bricks.ts';
import { servicesFolder, type LocalAgent } from '../../../../src/modes/local/description.ts';
import { servicePid } from '../../../../src/modes/local/host/services.ts';
import { shareClients } from '../../../../src/modes/local/share/gluster/clients.ts';
import { tryRead } from '../../../../src/util/files.ts';
import { tryCommand } from '../../../../src/util/process.ts';
import { until } from '../../../support/deadline.ts';
import { name } from '../test-cluster.ts';

export async function restartWithoutPeers(t: TestContext): Promise<void> {
  const { cluster } = readClusterFiles(name);
  const [own, second, third] = cluster.agents;
  assert.ok(own !== undefined && second !== undefined && third !== undefined);
  const { glusterRun, enterGluster } = agentFolders(cluster, own);
  const pidOf = (service: string): number => servicePid(servicesFolder(cluster), service) ?? assert.fail(`${service} does not run`);
  const brickAndHealer = (): readonly number[] =>
    globSync(join(glusterRun, 'gluster/{vols,shd}/share/*.pid'))
      .map((file) => Number(tryRead(file)))
      .filter((pid) => existsSync(`/proc/${pid}/exe`));

  /** Kills the service with the brick and the self-heal daemon, and waits until a write by `writer` reaches the brick. */
  const crash = async (service: string, writer: LocalAgent): Promise<void> => {
    const old = await until('brick and self-heal daemon run', () => (brickAndHealer().length === 2 ? brickAndHealer() : null), 30_000, 100);
    const startMs = performance.now();
    // A brick leaves this behind if it dies while it creates a file.
    const incomplete = join(brickOf(cluster, own), 'home/incomplete');
    writeFileSync(incomplete, '');
    for (const pid of [pidOf(service), ...old]) process.kill(pid, 'SIGKILL');
    await until('both run again', () => brickAndHealer().filter((pid) => !old.includes(pid)).length === 2, 30_000, 100);
    const file = `home/after-${service}`;
    const isReplicated = async (): Promise<boolean> => {
      await tryCommand('touch', [join(agentFolders(cluster, writer).share, file)], { timeoutMs: 30_000 });
      return existsSync(join(brickOf(cluster, own), file));
    };
    await until('a write reaches the brick', isReplicated, 60_000, 200);
    t.diagnostic(`with ${service}: back after ${Math.round(performance.now() - startMs)} ms`);
    await until('the incomplete file is removed', () => !existsSync(incomplete), 30_000, 100);
  };

  {
    using frozen = new DisposableStack();
    const freeze = (agent: LocalAgent): void => {
      const pid = frozen.adopt(pidOf(`glusterd-${agent.name}`), (stopped) => process.kill(stopped, 'SIGCONT'));
      process.kill(pid, 'SIGSTOP');
    };
    freeze(second);
    await crash(shareClients(cluster)[0]?.service ?? assert.fail(), own);
    freeze(third);
    await crash(`glusterd-${own.name}`, second);
  }
  const status = ['gluster', '--mode=script', 'volume', 'status', 'share', '--xml'];
  const isKnown = async (): Promise<boolean> => countOnlineBricks((await tryCommand(enterGluster, status)).stdout) === 3;
  await until('glusterd adopts the brick', isKnown, 60_000, 500);
}
