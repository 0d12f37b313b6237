/** What `doctor` reports about the flags of a site's own Mesos agents. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import { readSettings } from '../../../src/domain/settings.ts';
import { containerizerFlags, hostCgroupVersion } from '../../../src/host/apache-mesos.ts';
import { examineAgents, missingGuarantees, type AgentHosts } from '../../../src/host/checks/agents.ts';

const authenticated = { containerizers: 'mesos', authenticate_http_readonly: 'true', authenticate_http_readwrite: 'true' };
const released = 'filesystem/linux,docker/runtime,network/cni,namespaces/pid,linux/capabilities,linux/nnp,cgroups/cpu,cgroups/mem';
const complete = `${released},namespaces/ipc,cgroups/pids`;

const missing = (isolation: string, cgroupVersion: AgentHosts['cgroupVersion'], hasExecutorWrapper = false): readonly string[] =>
  missingGuarantees({ ...authenticated, isolation }, { cgroupVersion, hasExecutorWrapper }).map(({ id }) => id.replace('agent-', ''));

const agentAt = (address: string, hostname: string): object => ({
  active: true,
  pid: `slave(1)@${address}`,
  agent_info: { id: { value: hostname }, hostname },
});

test("Regent's own flags give every guarantee on both cgroup versions", () => {
  for (const cgroupVersion of [1, 2] as const) {
    const folders = { cgroupsRoot: '', imageDir: '', imageStoreDir: '', cniConfigDir: '', cniPluginsDir: '' };
    const flag = containerizerFlags({ ...folders, cgroupVersion, canDropCapabilities: true }).find((each) => each.includes('--isolation'));
    assert.deepEqual(missing(flag?.split('=')[1] ?? '', cgroupVersion, true), []);
  }
});

test('each missing isolator is named by its guarantee', () => {
  assert.deepEqual(missing(released, 1), ['ipc-namespace', 'processes']);
  assert.deepEqual(missing('posix/cpu,posix/mem', 1), ['pid-namespace', 'ipc-namespace', 'capabilities', 'processes', 'cpu', 'memory']);
  assert.deepEqual(missing('namespaces/pid,namespaces/ipc,linux/capabilities,cgroups/all', 1), []);
});

test("on cgroup v2, a site's agent either destroys the container at the limit or has no limit", () => {
  assert.deepEqual(missing(complete, 2), ['oom']);
  assert.deepEqual(missing(complete, null), ['cgroup']);
  assert.deepEqual(missing(complete.replace('cgroups/mem,', ''), 2), ['memory']);
});

/** Serves this JSON on loopback, and returns `host:port`. */
async function serve(t: TestContext, body: object, status = 200): Promise<string> {
  const server = createServer((_, response) =>
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body)),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('a finding lists the agents that it concerns, and an agent that refuses is not taken for correct', async (t) => {
  const examine = async (addresses: Readonly<Record<string, string>>): Promise<readonly string[]> => {
    const agents = Object.entries(addresses).map(([hostname, at]) => agentAt(at, hostname));
    const mesos = `http://${await serve(t, { type: 'GET_AGENTS', get_agents: { agents } })}`;
    const settings = { ...readSettings([]), mesos, containerizer: 'mesos' } as const;
    const findings = await examineAgents(settings, { cgroupVersion: 1, hasExecutorWrapper: false });
    return findings.map(({ status, id, message }) => `${status} ${id} ${message.split(':')[0]}`);
  };
  const good = await serve(t, { flags: { ...authenticated, isolation: complete } });
  const old = await serve(t, { flags: { ...authenticated, isolation: released } });
  const open = await serve(t, { flags: { containerizers: 'mesos', isolation: complete } });
  assert.deepEqual(await examine({ a: good }), ['ok agent-flags they give every guarantee']);
  assert.deepEqual(await examine({ c: old, a: good, b: old, d: open }), [
    'warning agent-ipc-namespace b, c',
    'warning agent-processes b, c',
    'error agent-api d',
  ]);
  assert.deepEqual(await examine({ a: good, b: await serve(t, {}, 401) }), ['skipped agent-flags flags not read from 1 of 2']);
});

test('with `run`, only an agent that is known to have cgroup v2 gets its warning', async (t) => {
  const at = await serve(t, { flags: { ...authenticated, isolation: complete } });
  const examine = async (address: string): Promise<readonly string[]> => {
    const agents = [agentAt(address, 'a')];
    const mesos = `http://${await serve(t, { type: 'GET_AGENTS', get_agents: { agents } })}`;
    const settings = { ...readSettings([]), mesos, containerizer: 'mesos' } as const;
    return (await examineAgents(settings, { cgroupVersion: null, hasExecutorWrapper: false })).map(({ status, id }) => `${status} ${id}`);
  };
  assert.deepEqual(await examine(at), [hostCgroupVersion() === 2 ? 'warning agent-oom' : 'ok agent-flags']);
  // A name is none of this machine's addresses, so it stands for another host.
  assert.deepEqual(await examine(at.replace('127.0.0.1', 'localhost')), ['skipped agent-cgroup']);
});

test('agents that lack the containerizer are an error that names the setting, or a warning if others have it', async (t) => {
  const examine = async (containerizer: 'docker' | 'mesos' | undefined, offered: readonly string[], detectsContainerizer = false) => {
    const agents = await Promise.all(
      offered.map(async (containerizers, index) => {
        const flags = { ...authenticated, isolation: complete, containerizers };
        // The embedded agent serves no flags.
        const at = await (containerizers === 'embedded' ? serve(t, {}, 404) : serve(t, { flags }));
        return agentAt(at, `a${index}`);
      }),
    );
    const mesos = `http://${await serve(t, { type: 'GET_AGENTS', get_agents: { agents } })}`;
    const hosts = { cgroupVersion: 1, hasExecutorWrapper: false, detectsContainerizer } as const;
    const findings = await examineAgents({ ...readSettings([]), mesos, containerizer }, hosts);
    return findings.flatMap((each) => (each.status === 'ok' ? [] : `${each.status} ${each.message}. ${each.fix}`)).join('\n');
  };
  assert.match(await examine(undefined, ['mesos', 'mesos']), /^error a0, a1: .*containerizer is not set.*Set `containerizer: mesos`/);
  assert.match(await examine('docker', ['mesos']), /^error a0: .*Set `containerizer: mesos`/);
  assert.match(await examine('mesos', ['docker']), /^error a0: .*add mesos to/i);
  assert.match(await examine('mesos', ['embedded']), /^error a0: .*`containerizer: docker`/);
  assert.match(await examine('mesos', ['docker,mesos', 'docker']), /^warning a1: /);
  assert.equal(await examine(undefined, ['docker,mesos', 'embedded']), '');
  assert.equal(await examine(undefined, ['mesos'], true), '');
  assert.equal(await examine(undefined, ['docker'], true), '');
});

test('advice that needs a principal says how a cluster without one gets it', async (t) => {
  for (const at of [await serve(t, { flags: { containerizers: 'mesos', isolation: complete } }), await serve(t, {}, 401)]) {
    const agents = [agentAt(at, 'a')];
    const mesos = `http://${await serve(t, { type: 'GET_AGENTS', get_agents: { agents } })}`;
    const examine = async (mesosPrincipal: string | undefined): Promise<string> => {
      const settings = { ...readSettings([]), mesos, mesosPrincipal, containerizer: 'mesos' } as const;
      return JSON.stringify(await examineAgents(settings, { cgroupVersion: 1, hasExecutorWrapper: false }));
    };
    assert.match(await examine(undefined), /mesos-principal.*regent down/);
    assert.doesNotMatch(await examine('regent'), /regent down/);
  }
});
