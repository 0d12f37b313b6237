/**
 * Importing pandas from %pip against a plain venv, and listing a large folder against release ebfde5d. That release's code does not
 * run here: its side is the contents manager that it used, Jupyter's own, on a second mount of the same volume with its mount options.
 */
import { execFileSync, spawn } from 'node:child_process';
import { globSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { shellQuote } from '../src/util/shell.ts';
import { waitUntil } from '../src/util/wait.ts';
import { readClusterFiles } from '../src/targets/local/access/cluster-files.ts';
import { agentFolders } from '../src/targets/local/agent-mounts.ts';
import { isMountPoint } from '../src/targets/local/mounts.ts';
import { baseLocks, cacheDirectory } from '../src/provision/image/image.ts';
import { fetchWheels } from '../src/provision/image/wheels.ts';
import { deferCleanup } from './cleanup.ts';
import { regent, spread, withCluster } from './own-cluster.ts';
import type { Row } from './run.ts';

const rounds = Number(process.env['REGENT_ROUNDS'] ?? 5);
const files = Number(process.env['REGENT_FILES'] ?? 10_000);
const releasedMountOptions = ['--attribute-timeout=0.05', '--entry-timeout=0.05', '--negative-timeout=0'];

/** A second mount needs a cluster without the cache. */
const uncached = ['--share-cache', 'off'];

export default function measure(): Promise<readonly Row[]> {
  return withCluster(async ({ name }) => [...(await importRows(name)), ...(await listingRows(name))], uncached);
}

const inLeader = (name: string, command: string): string => regent('ssh', '--name', name, `${name}-0`, command);

/** Runs the commands in turns. Each prints its milliseconds. */
function inTurns(name: string, commands: readonly [string, string]): readonly [ReturnType<typeof spread>, ReturnType<typeof spread>] {
  const times = Array.from({ length: rounds }, () => commands.map((command) => Number(inLeader(name, command))));
  const of = (k: number): ReturnType<typeof spread> => spread(times.map((round) => round[k] ?? Number.NaN));
  return [of(0), of(1)];
}

async function importRows(name: string): Promise<readonly Row[]> {
  const wheels = await fetchWheels(cacheDirectory(), baseLocks('full'));
  regent('cp', '--name', name, '--quiet', ...globSync(join(wheels, 'pandas-*.whl')), ':/tmp');
  const install = 'python -m pip install --quiet --no-compile --no-index --no-deps --ignore-installed /tmp/pandas-*.whl';
  // Both environments are layered over the image's, which provides numpy.
  inLeader(
    name,
    `set -e; python -m venv --without-pip /tmp/local
    cd /opt/packages/python; echo /opt/jupyter/lib/python3.13/site-packages > /tmp/local/lib/python3.13/site-packages/image.pth
    bin/${install}; /tmp/local/bin/${install}`,
  );
  const timed = (prefix: string): string =>
    `cd /; ${prefix}/bin/python -c 'import time; t = time.perf_counter(); import pandas
assert pandas.__file__.startswith("${prefix}"); print((time.perf_counter() - t) * 1000)'`;
  // This compiles the modules that are used.
  inLeader(name, timed('/tmp/local'));
  const first = spread([Number(inLeader(name, timed('/opt/packages/python')))]);
  const [local, installed] = inTurns(name, [timed('/tmp/local'), timed('/opt/packages/python')]);
  return [
    { what: `import pandas from a plain venv, ${rounds} rounds`, measured: local.text },
    { what: 'from `%pip`', measured: installed.text, figure: ['environment.import', installed.medianMs / local.medianMs] },
    { what: 'the same, first import in a container', measured: `${first.medianMs} ms`, ratio: local.medianMs / first.medianMs },
  ];
}

async function listingRows(name: string): Promise<readonly Row[]> {
  const { cluster } = readClusterFiles(name);
  const { containers } = JSON.parse(regent('status', '--name', name, '--json')) as { containers: { name: string; agent: string }[] };
  const agent = cluster.agents.find((each) => each.name === containers.find((container) => container.name === `${name}-0`)?.agent);
  if (agent === undefined) throw new Error('the leader has no agent');
  inLeader(name, `mkdir /shared/notebooks/many && cd /shared/notebooks/many && seq -f %g.csv ${files} | xargs -P4 -n500 touch`);

  // A mount below the share propagates into the container.
  const mount = join(agentFolders(cluster, agent).share, 'released');
  mkdirSync(mount);
  const volume = [`--volfile-server=${agent.address}`, '--volfile-id=/share', mount];
  const command = [`--net=${agent.netns}`, 'glusterfs', '--no-daemon', '--log-file=/dev/null', ...releasedMountOptions, ...volume];
  const client = spawn('nsenter', command, { stdio: 'ignore' });
  using _client = deferCleanup(() => {
    if (isMountPoint(mount)) execFileSync('umount', ['--lazy', mount]);
    client.kill('SIGKILL');
  });
  if (!(await waitUntil(async () => isMountPoint(mount), 60_000, 100))) throw new Error('the second mount failed');

  const program = `cd /; python -c ${shellQuote(readFileSync(join(import.meta.dirname, 'list_folder.py'), 'utf8'))}`;
  const [released, current] = inTurns(name, [
    `${program} stock /mnt/regent/share/released ${files}`,
    `${program} regent /mnt/regent/share ${files}`,
  ]);
  return [
    { what: `list ${files} files with Jupyter's own contents manager`, measured: released.text },
    { what: "with Regent's", measured: current.text, figure: ['environment.list', current.medianMs / released.medianMs] },
  ];
}
