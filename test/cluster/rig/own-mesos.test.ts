/** The infrastructure that `rig up` creates for an external Mesos, and its removal. */
import assert from 'node:assert/strict';
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { createCalicoDatastore } from '../../../src/adapters/calico/datastore.ts';
import type { EtcdServers } from '../../../src/adapters/clients/etcd-json.ts';
import { imageConfig } from '../../../src/host/image/image.ts';
import { clusterName } from '../../support/cluster-name.ts';
import { until } from '../../support/deadline.ts';
import { freePort } from '../../support/free-ports.ts';
import { slow } from '../../support/tags.ts';
import { leftovers } from './leftovers.ts';

const root = join(import.meta.dirname, '../../..');
const name = clusterName('m');
const listen = `127.0.0.1:${await freePort()}`;
/** The argument of `sleep`. It is unique, so that `pgrep` finds only this test's process. */
const seconds = `600.${process.pid}`;

interface Result {
  readonly status: number;
  readonly out: string;
  readonly err: string;
}

function run(program: string, args: readonly string[], options: { env?: NodeJS.ProcessEnv; input?: string } = {}): Promise<Result> {
  return new Promise((resolve) => {
    const child = execFile(
      program,
      args,
      { cwd: root, timeout: 900_000, ...(options.env === undefined ? {} : { env: options.env }) },
      (error, out, err) => resolve({ status: error === null ? 0 : typeof error.code === 'number' ? error.code : -1, out, err }),
    );
    child.stdin?.end(options.input);
  });
}

const regent = (...args: string[]): Promise<Result> => run(process.execPath, [join(root, 'src/bin/regent.ts'), ...args]);

interface UpOutput {
  readonly network: string;
  readonly image: string;
  readonly infraEtcd: EtcdServers;
  readonly master: string;
  readonly agents: readonly {
    readonly name: string;
    readonly address: string;
    readonly storageDir: string;
    readonly command: readonly string[];
  }[];
}

const flagOf = (command: readonly string[], flag: string): string =>
  command.find((word) => word.startsWith(`--${flag}=`))?.slice(flag.length + 3) ?? '';

describe('local infrastructure for an external Mesos', () => {
  let cluster: UpOutput;
  let master: Server;
  let agents: object[] = [];
  let straggler: ChildProcess;

  /** Runs a program in the namespaces of agent `k`, in place of mesos-agent. */
  const asAgent = (k: number, ...command: string[]): Promise<Result> => run(cluster.agents[k]?.command[0] ?? '', command);

  before(async () => {
    const result = await regent('rig', 'up', '--name', name, '--json', '--quiet');
    assert.equal(result.status, 0, result.err);
    cluster = JSON.parse(result.out) as UpOutput;
    master = createServer((_, response) =>
      response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify({ type: 'GET_AGENTS', get_agents: { agents } })),
    );
    await new Promise<void>((resolve) => master.listen(0, '127.0.0.1', () => resolve()));
  });

  after(async () => {
    master?.close();
    straggler?.kill('SIGKILL');
    await regent('down', '--name', name, '--purge', '--quiet');
  });

  test("no Mesos is started, and each agent's command enters its own network and mounts", async () => {
    assert.equal((await run('pgrep', ['-f', `bin/mesos-.*${name}`])).out, '');
    for (const [k, agent] of cluster.agents.entries()) {
      const { out } = await asAgent(
        k,
        'sh',
        '-c',
        'ip -4 -o addr show dev eth0; cat /proc/mounts; cat /etc/resolv.conf; touch /run/mesos/seen; echo "tmp $TMPDIR"',
      );
      assert.ok(out.includes(` ${agent.address}/`), out);
      for (const mount of ['/run/mesos', '/run/calico', '/etc/hosts', '/etc/resolv.conf']) assert.match(out, new RegExp(` ${mount} `));
      assert.doesNotMatch(out, /^nameserver/m);
      assert.match(out, new RegExp(`^tmp .*/${agent.name}/mesos-tmp$`, 'm'));
      assert.ok(out.includes(` ${agent.storageDir}/share `), 'the share is not seen');
    }
    assert.ok(!existsSync('/run/mesos/seen'), "the agents use the host's folder");
  });

  test("the image is in the layout of Mesos' archive puller, with its entrypoint", async () => {
    const archive = join(flagOf(cluster.agents[0]?.command ?? [], 'docker_registry'), `${cluster.image}.tar`);
    const textOf = async (path: string): Promise<Record<string, unknown>> =>
      JSON.parse((await run('tar', ['--extract', '--to-stdout', '--occurrence=1', '--file', archive, path])).out) as Record<
        string,
        unknown
      >;
    const [repository = '', tag = ''] = cluster.image.split(':');
    const files = (await run('tar', ['--list', '--file', archive])).out.split('\n');
    let id: unknown = ((await textOf('repositories'))[repository] as Record<string, unknown>)[tag];
    const layers: Record<string, unknown>[] = [];
    while (typeof id === 'string') {
      assert.ok(files.includes(`${id}/layer.tar`), `${id} has no layer.tar`);
      const layer = await textOf(`${id}/json`);
      layers.push(layer);
      id = layer['parent'];
    }
    assert.equal(layers.length, 3);
    const [top] = layers as { config?: { Entrypoint: string[] } }[];
    assert.deepEqual(top?.config?.Entrypoint, imageConfig.Entrypoint);
  });

  test("the calls of Mesos' CNI isolator wire a container, and remove its endpoint", async () => {
    const [agent] = cluster.agents;
    assert.ok(agent !== undefined);
    const plugins = flagOf(agent.command, 'network_cni_plugins_dir');
    const config = JSON.parse(
      readFileSync(join(flagOf(agent.command, 'network_cni_config_dir'), `${cluster.network}.conf`), 'utf8'),
    ) as object;
    assert.equal((config as { cniVersion: string }).cniVersion, '0.2.0');
    const stdin = JSON.stringify({
      ...config,
      args: { 'org.apache.mesos': { network_info: { name: cluster.network, labels: { labels: [{ key: 'regent-task', value: 'x' }] } } } },
    });
    // Like the isolator, use a namespace handle under /run/mesos, a nested container's id, and only PATH and the CNI variables.
    const id = `${randomUUID()}.${randomUUID()}`;
    const ns = `/var/run/mesos/isolators/network/cni/${id}/ns`;
    const call = (command: string): string =>
      `printf %s '${stdin}' | env -i PATH="$PATH" CNI_COMMAND=${command} CNI_CONTAINERID=${id} CNI_PATH=${plugins} ` +
      `CNI_IFNAME=eth0 CNI_NETNS=${ns} ${plugins}/calico`;
    const script = [
      'set -e',
      `mkdir -p $(dirname ${ns}); touch ${ns}`,
      'unshare --net sleep 60 & holder=$!',
      'until [ "$(readlink /proc/$holder/ns/net)" != "$(readlink /proc/self/ns/net)" ]; do sleep 0.02; done',
      `mount --bind /proc/$holder/ns/net ${ns}`,
      call('ADD'),
      'echo; echo ---',
      `nsenter --net=${ns} ip -4 -o addr show dev eth0`,
      'echo ---',
      call('DEL'),
      `umount ${ns}; kill $holder`,
    ].join('\n');
    const { status, out, err } = await asAgent(0, 'sh', '-c', script);
    assert.equal(status, 0, err);
    const [added = '', inside = ''] = out.split('---');
    const { ip4 } = JSON.parse(added) as { ip4: { ip: string } };
    assert.match(ip4.ip, /^\d+\.\d+\.\d+\.\d+\/32$/);
    assert.ok(inside.includes(` ${ip4.ip} `), inside);
    const datastore = createCalicoDatastore(cluster.infraEtcd);
    assert.deepEqual(await datastore.endpoints(), []);
  });

  test('up --mesos exits with 3 if that Mesos has no agent in the namespaces, and names the next step', slow, async () => {
    const { port } = master.address() as { port: number };
    agents = [{ active: true, pid: 'slave(1)@192.0.2.7:5051', agent_info: { id: { value: 'a1' }, hostname: 'big' } }];
    const result = await regent('up', '--name', name, '--mesos', `http://127.0.0.1:${port}`, '--listen', listen, '--quiet');
    assert.equal(result.status, 3, result.err);
    assert.match(result.err, /no agent of the Mesos at .* is in the namespaces of the cluster .*: it has big \(192\.0\.2\.7\)/);
    assert.match(result.err, /rig up --name .* --mesos .* prints the command for each agent/);
  });

  test('up with the embedded Mesos is refused', async () => {
    const result = await regent('up', '--name', name, '--quiet', '--listen', listen);
    assert.equal(result.status, 2, result.err);
    assert.match(result.err, /was created for an external Mesos/);
  });

  test("down kills processes in an agent's namespaces, also those of another session, and leaves nothing", async () => {
    straggler = spawn(cluster.agents[1]?.command[0] ?? '', ['setsid', 'sleep', seconds], { stdio: 'ignore' });
    await until('it runs', async () => (await run('pgrep', ['-f', `^sleep ${seconds}$`])).out !== '');
    const result = await regent('rig', 'down', '--name', name, '--purge', '--quiet');
    assert.equal(result.status, 0, result.err);
    assert.deepEqual(await leftovers(name), []);
    assert.equal((await run('pgrep', ['-f', `^sleep ${seconds}$`])).out, '');
  });
});
