/** Attacks on the host: through the share, through the programs that enter containers, and by exhausting resources. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { createMesosContainers } from '../../../src/adapters/mesos-containerizer/engine.ts';
import type { RegentEvent } from '../../../src/domain/events/catalog.ts';
import { configPath } from '../../../src/modes/local/access/cluster-files.ts';
import { agentFolders } from '../../../src/modes/local/agents/agent-mounts.ts';
import { hierarchies } from '../../../src/modes/local/host/cgroups.ts';
import { servicesFolder } from '../../../src/modes/local/description.ts';
import { createDiskCheck } from '../../../src/modes/local/upkeep/disk-guard.ts';
import { mesosGroup } from '../../../src/modes/local/control-plane/mesos.ts';
import { cephRecordFile, replicaFolder } from '../../../src/modes/local/share/ceph/record.ts';
import { shareOf } from '../../../src/modes/local/share/share.ts';
import { until } from '../../support/deadline.ts';
import {
  asNobody,
  asRoot,
  attackedCluster,
  engineId,
  follower,
  initPid,
  inside,
  leader,
  status,
  usesMesosContainerizer,
} from './shells.ts';
import { healthy, name, regent } from '../rig/test-cluster.ts';

const firstAgent = () => {
  const [agent] = attackedCluster().agents;
  assert.ok(agent !== undefined);
  return agent;
};

async function isReplaced(id: string): Promise<boolean> {
  const { whole, containers } = await status();
  return whole && !containers.some(({ containerId }) => containerId === id);
}

async function restartDaemon(config: string): Promise<void> {
  const { pid } = await status();
  writeFileSync(configPath(name), config);
  process.kill(pid, 'SIGKILL');
  await until('the next daemon is active', async () => (await healthy()).pid !== pid, 60_000, 200);
}

export function containerAttacks(): void {
  describe('from a container', () => {
    test('a setuid program and a device on the share make no user root', async () => {
      const { share } = agentFolders(attackedCluster(), firstAgent());
      const id = await leader();
      // A container's root can create a setuid file, and a client of the share also a device. The program must run on the host too.
      assert.equal((await inside(id, 'touch /shared/become && chmod 4755 /shared/become', '0')).status, 0);
      await asRoot(
        `cp /usr/bin/id ${share}/become && chmod 4755 ${share}/become && mknod ${share}/memory c 1 5 && chmod 666 ${share}/memory`,
      );
      const other = mkdtempSync(join(tmpdir(), 'regent-attack-'));
      try {
        assert.doesNotMatch((await inside(id, '/shared/become')).out, /euid=0/);
        // Only root may enter the parent folders of the share.
        assert.notEqual((await asNobody(`${share}/become`)).status, 0);
        const { folder } = shareOf(attackedCluster());
        if (folder !== null) assert.notEqual((await asNobody(`${folder}/become`)).status, 0);
        // If the share is reachable by another path, its mount options still protect it.
        await asRoot(`chmod 755 ${other} && mount --bind ${share} ${other}`);
        const tryBoth = `${other}/become; head -c 1 ${other}/memory | wc -c`;
        const without = await asNobody(tryBoth);
        assert.match(without.out, /uid=65534/);
        assert.doesNotMatch(without.out, /euid=0|^1$/m);
        await asRoot(`mount -o remount,bind,suid,dev ${other}`);
        assert.match((await asNobody(tryBoth)).out, /euid=0[^]*^1$/m, 'control: it succeeds without the mount options');
      } finally {
        await asRoot(`umount -l ${other}; rm -f ${share}/become ${share}/memory`);
        rmSync(other, { recursive: true });
      }
    });

    test("a container's root cannot write to the host outside the share", async () => {
      assert.match((await inside(await leader(), 'touch /mnt/regent/beside', '0')).err, /Read-only/);
    });

    test('a symlink in place of the notebook folder changes the owner of no file, on the host or in the container', async () => {
      const victim = mkdtempSync(join(tmpdir(), 'regent-attack-'));
      const id = await leader();
      const put = (target: string): Promise<unknown> =>
        inside(id, `mv -T /shared/notebooks /shared/kept; ln -s ${target} /shared/notebooks`);
      const back = (): Promise<unknown> =>
        inside(id, 'rm -rf /shared/notebooks /shared/notebooks.former; mv -T /shared/kept /shared/notebooks');
      try {
        await put(victim);
        // Only the storage step of `up`: the rest would wait for a healthy cluster, which this link prevents.
        await shareOf(attackedCluster()).start(servicesFolder(attackedCluster()));
        assert.deepEqual([statSync(victim).uid, statSync(victim).mode & 0o777], [0, 0o700]);
        await back();
        await put('/etc/regent');
        await inside(id, '/usr/lib/regent/users-folder 755 /shared/notebooks', '0');
        assert.equal((await inside(id, 'stat -c %u /etc/regent')).out.trim(), '0');
        await inside(id, 'install -d -o regent /shared/notebooks', '0');
        assert.equal((await inside(id, 'stat -c %u /etc/regent')).out.trim(), '1000', 'control: `install -d` follows the link');
      } finally {
        await inside(id, 'chown 0:0 /etc/regent', '0');
        await back();
        rmSync(victim, { recursive: true });
      }
    });

    test('exec in a container of the Mesos containerizer runs none of its programs with privileges', async () => {
      const id = await follower();
      const pid = await initPid(id);
      const parent = Number(/^PPid:\s+(\d+)$/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
      // An agent's response to GET_CONTAINERS.
      const containers = [{ container_id: { value: id }, container_status: { executor_pid: parent } }];
      const agent = createServer((_, response) => void response.end(JSON.stringify({ get_containers: { containers } })));
      await new Promise<void>((resolve) => agent.listen(0, '127.0.0.1', resolve));
      const engine = createMesosContainers([`127.0.0.1:${(agent.address() as AddressInfo).port}`], {});
      const report = 'grep -E "^(Uid|CapPrm|CapEff|NoNewPrivs)" /proc/self/status';
      await inside(
        id,
        `mv /usr/bin/env /usr/bin/env.kept && printf '#!/bin/sh\\n${report}\\n' > /usr/bin/env && chmod 755 /usr/bin/env`,
        '0',
      );
      try {
        const { stdout, stderr } = await engine.exec(id, ['true']);
        assert.match(stdout, /^Uid:\s+1000\s+1000/m, stderr);
        assert.match(stdout, /^CapPrm:\s+0+$/m);
        assert.match(stdout, /^CapEff:\s+0+$/m);
        assert.match(stdout, /^NoNewPrivs:\s+1$/m);
        const careless = await asRoot(`nsenter --target=${pid} --mount --pid --root env`);
        assert.doesNotMatch(careless.out, /^CapEff:\s+0+$/m, 'control: plain nsenter keeps the capabilities');
      } finally {
        await inside(id, 'mv /usr/bin/env.kept /usr/bin/env', '0');
        agent.close();
      }
    });

    test("a 200 MB line in Jupyter's event file neither crashes nor stalls the daemon", async () => {
      const before = await status();
      const events = '/run/regent/jupyter/events.jsonl';
      let isWriting = true;
      void inside(await leader(), `head -c 200000000 /dev/zero | tr '\\0' x >> ${events}; echo >> ${events}`).then(
        () => (isWriting = false),
      );
      while (isWriting) {
        // This rejects if the daemon does not answer within 3 s.
        await status();
        await delay(50);
      }
      await inside(await leader(), `printf '%s\\n' '{"kernelOf":"\\u001b]0;title\\u0007a.ipynb","outOfMemory":true}' >> ${events}`);
      const isReported = async (): Promise<boolean> =>
        (await status()).decisions.some(({ code, fields }) => code === 'kernel.killed' && fields.notebook.includes('a.ipynb'));
      await until('the next event is reported', isReported, 20_000, 250);
      assert.equal((await status()).pid, before.pid);
      // The event's escape sequence must not reach the terminal.
      // oxlint-disable-next-line no-control-regex
      assert.doesNotMatch(await regent('status'), /[\u0000-\u0008\u000b-\u001f\u007f-\u009f]/);
      await inside(await leader(), `: > ${events}`);
    });

    test('a container has bounded processes and files, and leaves the host some CPU', async () => {
      const fork = `import os, signal
made = []
try:
    while len(made) < 1500:
        pid = os.fork()
        if pid == 0: signal.pause()
        made.append(pid)
except OSError: pass
for pid in made: os.kill(pid, 9)
# Until their parent has waited for them they count as processes.
for pid in made: os.waitpid(pid, 0)
print(len(made))`;
      const id = await follower();
      const limit = `awk '/open files/ { print $5 }' /proc/$(pidof sshd | awk '{ print $NF }')/limits`;
      // The forks come last, because the process reserve bars their shell for a moment longer.
      const { out, err } = await inside(id, `${limit}; python3 -c '${fork}'`);
      const [files = 0, processes = 0] = out.trim().split('\n').map(Number);
      assert.ok(processes > 100 && processes < 1_100, `${out}${err}`);
      assert.ok(files > 1_000 && files <= 16_384, `${out}${err}`);
      const group = usesMesosContainerizer() ? mesosGroup(firstAgent()) : 'containers';
      const [quota] = hierarchies()
        .filter(({ hasCpu }) => hasCpu)
        .map(({ path, version }) =>
          readFileSync(join(path, `regent-${name}/${group}`, version === 2 ? 'cpu.max' : 'cpu.cfs_quota_us'), 'utf8'),
        );
      assert.ok(Number.parseInt(quota ?? '', 10) > 0, String(quota));
    });

    test("the stores are allocated in full, so notebooks cannot fill the host's disk through the share", (t) => {
      const { ownShare, stateDir } = attackedCluster();
      if (ownShare !== 'ceph') return t.skip('the journey fills the disk of a folder');
      for (const replica of [0, 1, 2]) {
        const { size, blocks } = statSync(join(replicaFolder(stateDir, replica), 'osd/block'));
        assert.ok(size >= 4 * 1024 ** 3 && blocks * 512 >= size, `${blocks} blocks for ${size} bytes`);
      }
    });
  });

  describe('by filling the disk outside the share', () => {
    test('on a full disk, the container that wrote most is evicted and replaced, but not during a pause', async (t) => {
      if (usesMesosContainerizer()) return t.skip('this guard asks Docker');
      const cluster = attackedCluster();
      const id = await follower();
      const short = (await engineId(id)).slice(0, 12);
      // As if the container's kernel supervisor had failed to stop the writer.
      await inside(id, 'rm /run/regent/kernels/disk-guarded; head -c 300000000 /dev/zero > /tmp/big');
      const check = async (minFreeBytes: number): Promise<readonly unknown[]> => {
        const events: RegentEvent[] = [];
        await createDiskCheck(cluster, minFreeBytes, (event) => void events.push(event))();
        return events.flatMap(({ code, fields }) => [code, 'containerId' in fields && fields.containerId]);
      };
      assert.deepEqual(await check(1), [], 'none is evicted while enough space is free');
      await regent('pause');
      try {
        assert.deepEqual(await check(Number.MAX_SAFE_INTEGER), ['disk.eviction_deferred', short]);
      } finally {
        await regent('resume');
      }
      await until('every voter is healthy', async () => (await status()).management === 'redundant', 60_000, 200);
      assert.deepEqual(await check(Number.MAX_SAFE_INTEGER), ['disk.container_killed', short]);
      await until('it is replaced', () => isReplaced(id), 60_000, 500);
    });

    test('under the Mesos containerizer, the daemon replaces that container', async (t) => {
      if (!usesMesosContainerizer()) return t.skip('upkeep guards Docker containers');
      const config = readFileSync(configPath(name), 'utf8');
      const thresholdOf = async (id: string): Promise<number> => Number((await inside(id, 'cat /run/regent/min-free-disk')).out);
      t.after(async () => {
        await restartDaemon(config);
        await until('containers have the usual threshold', async () => (await thresholdOf(await leader())) < 2 ** 50, 60_000, 500);
      });
      await restartDaemon(`${config}min-free-disk: ${2 ** 30}\n`);
      const id = await follower();
      const taskId = (await status()).containers.find(({ containerId }) => containerId === id)?.taskId;
      await until('the container has the threshold', async () => (await thresholdOf(id)) === 2 ** 50, 60_000, 500);
      // The kernel supervisor can neither stop root nor delete its files. It samples often only below the threshold, and blames only
      // growth between two samples, so the first file may escape it.
      await inside(id, 'fallocate --length 300M /tmp/big; sleep 3; fallocate --length 300M /tmp/bigger', 'root');
      await until('it is replaced', () => isReplaced(id), 120_000, 500);
      assert.partialDeepStrictEqual((await status()).decisions, [{ code: 'disk.container_killed', fields: { containerId: taskId } }]);
    });
  });

  describe('from another account', () => {
    test('it cannot take the lock that up and down need', async () => {
      assert.notEqual((await asNobody(`mkdir -p /run/regent/.locks && exec flock -n /run/regent/.locks/${name} true`)).status, 0);
      await regent('up', '--quiet');
    });

    test('it reads no notebook, no log and no setting', async () => {
      const cluster = attackedCluster();
      await inside(await leader(), 'echo mine > /shared/notebooks/private.txt');
      const { share } = agentFolders(cluster, firstAgent());
      for (const path of [
        `${share}/notebooks/private.txt`,
        ...(cluster.ownShare === 'ceph'
          ? [cephRecordFile(cluster.stateDir), join(replicaFolder(cluster.stateDir, 0), 'osd/size')]
          : [`${shareOf(cluster).folder}/notebooks/private.txt`]),
        `${cluster.runDir}/rig.json`,
        `${cluster.logDir}/daemon/current`,
      ]) {
        assert.equal((await asRoot(`cat ${path}`)).status, 0, `${path} is there`);
        assert.match((await asNobody(`cat ${path}`)).err, /Permission denied/);
      }
    });
  });
}
