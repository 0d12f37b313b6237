/** Docker Compose on cgroup v2 with AppArmor, as a member of the group `docker`. */
import assert from 'node:assert/strict';
import { shellQuote } from '../../../src/util/shell.ts';
import { guestFacts, leaderOf, tasksOf, untilHealthy, upOutput, withJupyter } from './cluster.ts';
import { buildComposeEngine } from './compose-engine.ts';
import type { Guest } from './guest.ts';
import { runStages, type Stages } from './stages.ts';

const inspect = (field: string): string => `docker inspect --format '{{${field}}}' regent-regent-1`;
const logSinceStart = `docker logs --since "$(${inspect('.State.StartedAt')})" regent-regent-1 2>&1`;

const compose = (guest: Guest, args: string): Promise<string> =>
  guest.sh(`cd /opt/regent; runuser -u user -- docker compose ${args} || { ${logSinceStart}; false; }`, 600_000);
const inContainer = (guest: Guest, script: string): Promise<string> => compose(guest, `exec -T regent bash -ec ${shellQuote(script)}`);
const containerRoot = async (guest: Guest): Promise<string> => `/proc/${(await guest.sh(inspect('.State.Pid'))).trim()}/root`;

/** Checks that the first start's URL and token serve the file and run a cell. */
const assertServes = (guest: Guest, content: string): Promise<void> =>
  withJupyter(guest, async (jupyter) => {
    assert.equal(await jupyter.read('work.txt'), content);
    assert.equal(await jupyter.runCell('print(6 * 7)'), '42\n');
  });

const stages: Stages = {
  ...guestFacts,

  async 'Docker uses cgroup v2 and AppArmor'(guest) {
    const facts = await guest.sh(`
      useradd --create-home --groups docker user
      mkdir -p /var/lib/docker
      mount --bind /opt/regent/.cache/docker /var/lib/docker
      systemctl start docker
      docker info --format '{{.CgroupVersion}} {{.CgroupDriver}} {{.SecurityOptions}}'`);
    assert.match(facts, /^2 systemd .*name=apparmor/);
  },

  async 'up prints the URL, and the health check passes'(guest) {
    await compose(guest, 'up --wait --no-build --pull never');
    assert.match(await guest.sh(`${logSinceStart} | tee ${upOutput}`), /^Jupyter +http:\/\/127\.0\.0\.1:8888\/lab\?token=/m);
  },

  async 'each inner container has its limits'(guest) {
    const limits = 'cd /sys/fs/cgroup/regent-regent/containers; for id in */; do paste "$id"/{memory,pids,memory.swap}.max; done';
    assert.match(await inContainer(guest, limits), /^(\d+\t\d+\t0\n){3}$/);
  },

  async 'after the leader is killed, the same URL serves a saved file and runs a cell'(guest) {
    await withJupyter(guest, (jupyter) => jupyter.save('work.txt', 'before the failover'));
    const root = await containerRoot(guest);
    const killed = leaderOf(await untilHealthy(guest, () => true, root));
    await inContainer(guest, `docker -H unix:///run/regent/regent/docker.sock kill ${killed.containerId}`);
    const status = await untilHealthy(guest, (now) => !tasksOf(now).includes(killed.taskId), root);
    assert.equal(leaderOf(status).name, 'regent-0');
    await assertServes(guest, 'before the failover');
  },

  async 'stop takes the final snapshot'(guest) {
    await compose(guest, 'stop');
    assert.match(await guest.sh(logSinceStart), /✓ final etcd snapshot/);
    assert.equal(await guest.sh(inspect('.State.ExitCode')), '0\n');
  },

  async 'the next up has the file and the token'(guest) {
    await compose(guest, 'up --wait');
    await assertServes(guest, 'before the failover');
  },

  async 'a killed container recovers with the file that was just saved'(guest) {
    await withJupyter(guest, (jupyter) => jupyter.save('work.txt', 'before the kill'));
    await compose(guest, 'kill');
    await guest.sh('docker wait regent-regent-1');
    await compose(guest, 'up --wait');
    await assertServes(guest, 'before the kill');
  },

  async 'verify passes'(guest) {
    assert.match(await compose(guest, 'exec -T regent regent verify'), /C9/);
  },
};

await runStages(13, stages, { variant: 'compose', folders: { docker: await buildComposeEngine() } });
