/** A local cluster on a test host of its own, with the same engines as a deployment on the test site. */
import assert from 'node:assert/strict';
import { join, resolve } from 'node:path';
import { socketPath } from '../src/targets/local/access/cluster-files.ts';
import type { ClusterStatus } from '../src/domain/monitoring/status.ts';
import { shellLine } from '../src/targets/local/mesos.ts';
import { command } from '../src/util/process.ts';
import { daemonStatus } from '../test/servers/hosts/daemon-status.ts';
import { JupyterClient } from '../test/servers/hosts/site/jupyter-client.ts';
import { TestHost } from '../test/servers/hosts/test-host.ts';
import { until } from '../test/support/deadline.ts';

export interface ReferenceCluster {
  readonly client: JupyterClient;
  readonly healthy: () => Promise<ClusterStatus>;
}

interface Rig {
  readonly master: string;
  readonly masterCommand: readonly string[];
  readonly agents: readonly { readonly command: readonly string[] }[];
}

type Regent = <T>(...args: readonly string[]) => Promise<T>;

const { REGENT_TEST_MESOS, REGENT_TEST_CALICO } = process.env;
const name = 'reference';

export async function withReferenceCluster<T>(work: (cluster: ReferenceCluster) => Promise<T>): Promise<T> {
  await using cleanup = new AsyncDisposableStack();
  const host = cleanup.adopt(await TestHost.start(name, { hasOwnDisk: true }), (started) => started.destroy());
  const launcher = await host.install();
  const regent: Regent = async (...args) => {
    const { exitCode, stdout, stderr } = await launcher([...args, '--name', name, '--json']);
    assert.equal(exitCode, 0, `${args.join(' ')}: ${stdout}${stderr}`);
    return JSON.parse(stdout) as never;
  };
  const calico = REGENT_TEST_CALICO === undefined ? [] : await installCalico(host, REGENT_TEST_CALICO);
  const mesos = REGENT_TEST_MESOS === undefined ? [] : await startMesos(host, REGENT_TEST_MESOS, await regent('rig', 'up', ...calico));
  const { jupyterUrl } = await regent<{ jupyterUrl: string }>('up', ...calico, ...mesos);
  const client = cleanup.use(await JupyterClient.open(host.pid, jupyterUrl));
  const poll = async (): Promise<ClusterStatus | null> => {
    const status = await daemonStatus(host, socketPath(name)).catch(() => null);
    return status?.whole === true && status.containers.length === status.size ? status : null;
  };
  return await work({ client, healthy: () => until('the local cluster is healthy', poll, 150_000, 250) });
}

const copyTo = (host: TestHost, folder: string, target: string): Promise<string> =>
  command('cp', ['--archive', `${resolve(folder)}/.`, host.path(target)], { timeoutMs: 600_000 });

/** Returns the flags for `up`. */
async function installCalico(host: TestHost, folder: string): Promise<readonly string[]> {
  await copyTo(host, folder, '/opt/calico');
  await host.sh('cd /opt/calico; [ -e calico-ipam ] || ln -s calico calico-ipam');
  return ['--calico-bin', '/opt/calico'];
}

/** Returns the flags for `up`. */
async function startMesos(host: TestHost, folder: string, local: Rig): Promise<readonly string[]> {
  const prefix = '/opt/mesos';
  await copyTo(host, folder, prefix);
  const libraries = join(prefix, 'lib');
  const run = ['systemd-run', `--setenv=LD_LIBRARY_PATH=${libraries}`, `--setenv=PATH=${prefix}/sbin:${prefix}/bin:/usr/sbin:/usr/bin`];
  const agentFlags = [`--launcher_dir=${prefix}/libexec/mesos`, `--executor_environment_variables={"LD_LIBRARY_PATH":"${libraries}"}`];
  // The allocation interval is that of a deployment.
  const programs = [
    [...local.masterCommand, '--allocation_interval=250ms'],
    ...local.agents.map((agent) => [...agent.command, ...agentFlags]),
  ];
  for (const program of programs) await host.sh(shellLine([...run, '--property=Delegate=yes', 'env', ...program]));
  await host.sh(`curl --silent --retry 60 --retry-delay 1 --retry-connrefused http://${local.master}/health`);
  return ['--mesos', `http://${local.master}`];
}
