import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { agentFlagsOf, type AgentLogin } from '../../../../src/adapters/mesos-containerizer/agent.ts';
import { readAgentLogin } from '../../../../src/modes/local/control-plane/agent-login.ts';
import { startAgents } from '../../../support/mesos-agents.ts';
import { createLimitableCgroup } from '../../../../src/modes/local/host/cgroups.ts';
import { agentCommand, agentFlags, masterCommand, prepareForMesos, shellLine } from '../../../../src/modes/local/control-plane/mesos.ts';
import { planCluster, type LocalSettings } from '../../../../src/modes/local/settings/settings.ts';
import type { LocalCluster } from '../../../../src/modes/local/description.ts';
import { trial } from './trial.ts';

const settings: LocalSettings = { ...trial, mesos: 'external' };
const plan = (): LocalCluster => planCluster(settings, { standing: null, former: null, taken: [] });
const resources = { cpus: 4, memMib: 4096 };

function flagsOf(command: readonly string[]): Map<string, string> {
  return new Map(
    command
      .filter((word) => word.startsWith('--'))
      .map((word) => [word.slice(2).split('=')[0] ?? '', word.includes('=') ? word.slice(word.indexOf('=') + 1) : '']),
  );
}

describe('the command line of an external Mesos agent', () => {
  test("it has the agent's address and storage, and the flags to run the image on the Calico network", () => {
    const cluster = plan();
    const [agent] = cluster.agents;
    assert.ok(agent !== undefined);
    const flags = flagsOf(agentFlags(cluster, agent, '10.50.0.1:5050', resources));
    assert.equal(flags.get('master'), '10.50.0.1:5050');
    for (const flag of ['ip', 'advertise_ip']) assert.equal(flags.get(flag), agent.address);
    assert.equal(flags.get('attributes'), `storage:${agent.storageDir}`);
    assert.equal(flags.get('image_providers'), 'docker');
    const isolators = flags.get('isolation')?.split(',') ?? [];
    for (const isolator of [
      'filesystem/linux',
      'docker/runtime',
      'network/cni',
      'namespaces/pid',
      'linux/capabilities',
      'linux/nnp',
      'cgroups/cpu',
      'cgroups/pids',
      'namespaces/ipc',
    ])
      assert.ok(isolators.includes(isolator), isolator);
    for (const flag of ['docker_registry', 'network_cni_config_dir', 'network_cni_plugins_dir'])
      assert.ok(flags.get(flag)?.startsWith(cluster.runDir), flag);
  });

  test('it demands a login for both realms of its API', () => {
    const cluster = plan();
    for (const agent of cluster.agents) {
      const flags = flagsOf(agentFlags(cluster, agent, 'm:5050', resources));
      for (const realm of ['readonly', 'readwrite']) assert.equal(flags.get(`authenticate_http_${realm}`), '', realm);
      assert.ok(flags.get('http_credentials')?.startsWith(`${cluster.runDir}/`));
    }
  });

  test("agents share no folders, and containers are in the cluster's cgroup, so that `down` finds them", () => {
    const cluster = plan();
    const all = cluster.agents.map((agent) => flagsOf(agentFlags(cluster, agent, 'm:5050', resources)));
    for (const flag of ['ip', 'hostname', 'work_dir', 'docker_store_dir', 'cgroups_root', 'network_cni_config_dir'])
      assert.equal(new Set(all.map((flags) => flags.get(flag))).size, 3, flag);
    for (const flags of all) assert.ok(flags.get('cgroups_root')?.startsWith('regent-trial/'));
  });

  test("it enters the agent's namespaces, and is quoted for pasting into a shell", () => {
    const cluster = plan();
    const [agent] = cluster.agents;
    assert.ok(agent !== undefined);
    const line = shellLine(agentCommand(cluster, agent, 'zk://z1:2181,z2:2181/mesos', resources));
    assert.match(line, /^\/run\/regent\/trial\/agents\/agent1\/enter-mesos mesos-agent --/);
    assert.ok(line.includes(`'--resources=cpus:4;mem:4096;disk:10000;ports:[31000-32000]'`), line);
    assert.ok(line.includes('--master=zk://z1:2181,z2:2181/mesos'), line);
  });

  test('the master listens on the bridge, where all agents can reach it', () => {
    const cluster = plan();
    const flags = flagsOf(masterCommand(cluster));
    assert.equal(flags.get('ip'), cluster.hostAddress);
    assert.equal(flags.get('port'), '5050');
  });
});

describe('the preparation for an external Mesos', () => {
  /** A cluster in a temporary folder, with stubs for Calico's and Mesos' programs that print their input. */
  function prepared(): { folder: string; cluster: LocalCluster } {
    const folder = mkdtempSync(join(tmpdir(), 'regent-mesos-'));
    const cluster = { ...plan(), runDir: folder, calicoBinDir: join(folder, 'calico') };
    for (const [path, script] of [
      ['calico/calico', 'echo $REGENT_NODE; env | grep -c CNI_'],
      ['calico/calico-ipam', ''],
      ['mesos-launcher/mesos-containerizer', 'printf "%s\\n" "$@" "$MESOS_CONTAINERIZER_LAUNCH_INFO"'],
    ] as const) {
      mkdirSync(join(folder, path, '..'), { recursive: true });
      writeFileSync(join(folder, path), `#!/bin/sh\n${script}\n`);
      chmodSync(join(folder, path), 0o755);
    }
    writeFileSync(join(folder, 'image.tar'), 'the image');
    return { folder, cluster };
  }

  test('only the current image is linked under its tag, and the CNI wrappers set their own environment', () => {
    const { folder, cluster } = prepared();
    for (const imageTag of ['regent-node:old', 'regent-node:abc', 'regent-node:abc'])
      prepareForMesos(cluster, { imageTag, imagePath: join(folder, 'image.tar'), nodeProgram: '/the/node' });
    assert.deepEqual(readdirSync(join(folder, 'mesos-images')), ['regent-node:abc.tar']);
    assert.equal(readFileSync(join(folder, 'mesos-images/regent-node:abc.tar'), 'utf8'), 'the image');
    const output = execFileSync(join(folder, 'mesos-cni/calico'), {
      env: { CNI_COMMAND: 'VERSION', PATH: '/usr/bin:/bin' },
      encoding: 'utf8',
    });
    assert.equal(output, '/the/node\n1\n');
    rmSync(folder, { recursive: true });
  });

  test("the agents' login is private, stays the same, and is tried when an agent refuses the masters' one", async (t) => {
    const { folder, cluster } = prepared();
    t.after(() => rmSync(folder, { recursive: true }));
    const prepare = (): void => prepareForMesos(cluster, { imageTag: 'a:b', imagePath: join(folder, 'image.tar'), nodeProgram: 'node' });
    prepare();
    const file = flagsOf(agentFlags(cluster, cluster.agents[0] ?? assert.fail(), 'm:5050', resources)).get('http_credentials') ?? '';
    assert.equal(statSync(file).mode & 0o777, 0o600);
    const [{ principal, secret }] = (JSON.parse(readFileSync(file, 'utf8')) as { credentials: [AgentLogin] }).credentials;
    const agent = `127.0.0.1:${(await startAgents(t, { a: 'closed' }, `${principal}:${secret}`)).ports['a']}`;
    prepare();
    for (const access of [{}, { principal: 'own', secret: 'own' }, { masters: 'https://proxy', principal: 'own', secret: 'own' }]) {
      await assert.rejects(agentFlagsOf(agent, access));
      assert.deepEqual(await agentFlagsOf(agent, { ...access, localLogin: readAgentLogin(folder) }), { containerizers: 'mesos' });
    }
  });

  test("the launcher wrapper omits the sysrq-trigger mount, and passes everything else to Mesos' launcher", () => {
    const { folder, cluster } = prepared();
    prepareForMesos(cluster, { imageTag: 'a:b', imagePath: join(folder, 'image.tar'), nodeProgram: '/the/node' });
    const mount = (path: string): object => ({ flags: 4111, source: `/root/fs${path}`, target: `/root/fs${path}` });
    const info = (paths: readonly string[]): string =>
      JSON.stringify({ mounts: paths.map(mount), rootfs: '/root/fs', command: { value: 'a "b" $c \\ d' } });
    const run = (env: Record<string, string>): string =>
      execFileSync(join(folder, 'mesos-containerizer'), ['launch', '--x=a b'], {
        env: { PATH: '/usr/bin:/bin', ...env },
        encoding: 'utf8',
      });
    assert.equal(
      run({ MESOS_CONTAINERIZER_LAUNCH_INFO: info(['/proc/sys', '/proc/sysrq-trigger', '/sys']) }),
      `launch\n--x=a b\n${info(['/proc/sys', '/sys'])}\n`,
    );
    assert.equal(
      run({ MESOS_CONTAINERIZER_LAUNCH_INFO: info(['/proc/sys', '/sys']) }),
      `launch\n--x=a b\n${info(['/proc/sys', '/sys'])}\n`,
    );
    assert.equal(run({}), 'launch\n--x=a b\n\n');
    rmSync(folder, { recursive: true });
  });

  test("with only cgroup v2, controllers are enabled in exactly the ancestors of an agent's containers", () => {
    const folder = mkdtempSync(join(tmpdir(), 'regent-cgroup-'));
    const groups = ['', 'regent-trial', 'regent-trial/mesos-agent1'];
    // Without `cgroup.controllers`, which the kernel provides on cgroup v2, nothing is created.
    createLimitableCgroup('regent-trial/mesos-agent1', folder);
    assert.deepEqual(readdirSync(folder), []);
    for (const group of groups) {
      mkdirSync(join(folder, group), { recursive: true });
      writeFileSync(join(folder, group, 'cgroup.controllers'), 'cpuset cpu io memory pids\n');
      writeFileSync(join(folder, group, 'cgroup.subtree_control'), '');
    }
    const written: string[] = [];
    createLimitableCgroup('regent-trial/mesos-agent1', folder, (path, text) => written.push(`${path.slice(folder.length + 1)} ${text}`));
    assert.deepEqual(
      written,
      groups.flatMap((group) => ['+cpu', '+memory', '+pids'].map((text) => `${join(group, 'cgroup.subtree_control')} ${text}`)),
    );
    rmSync(folder, { recursive: true });
  });

  test('a hybrid cgroup v2 mount is hidden from the agent, because Mesos 1.12 cannot create its launcher with it', () => {
    const { folder, cluster } = prepared();
    prepareForMesos(cluster, { imageTag: 'a:b', imagePath: join(folder, 'image.tar'), nodeProgram: '/the/node' });
    const script = readFileSync(join(folder, 'mesos-mounts'), 'utf8').replace('/proc/self/mounts', join(folder, 'mounts'));
    writeFileSync(
      join(folder, 'mounts'),
      'tmpfs /sys/fs/cgroup tmpfs rw 0 0\ncgroup /sys/fs/cgroup/cpu cgroup rw 0 0\ncgroup2 /sys/fs/cgroup/unified cgroup2 rw 0 ' +
        '0\ncgroup2 /sys/fs/cgroup cgroup2 rw 0 0\n',
    );
    const output = execFileSync('sh', ['-c', `umount() { echo "$@"; }\n${script.slice(script.indexOf('for at in'))}`], {
      encoding: 'utf8',
    });
    assert.equal(output, '/sys/fs/cgroup/unified\n');
    rmSync(folder, { recursive: true });
  });
});
