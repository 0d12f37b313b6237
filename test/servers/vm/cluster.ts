/** The guest's local cluster as its operator and its users see it, and the stages that every guest runs. */
import assert from 'node:assert/strict';
import type { ClusterStatus, ContainerStatus } from '../../../src/domain/monitoring/status.ts';
import { JupyterClient } from '../hosts/site/jupyter-client.ts';
import { until } from '../../support/deadline.ts';
import { slowdown, type Guest } from './guest.ts';
import type { Stages } from './stages.ts';

/** In the guest, so that a resumed run finds Jupyter's URL. */
export const upOutput = '/root/up.txt';

export const regent = (guest: Guest, args: string): Promise<string> => guest.sh(`cd /opt/regent && ./regent ${args}`, 600_000);

export const tasksOf = ({ containers }: ClusterStatus): readonly string[] => containers.map(({ taskId }) => taskId).sort();

export function leaderOf({ containers, leader }: ClusterStatus): ContainerStatus {
  const container = containers.find(({ taskId }) => taskId === leader);
  assert.ok(container);
  return container;
}

/**
 * Waits until the cluster is healthy. It asks the daemon's socket, because starting Node is slow under emulation.
 * @param root the root folder of a container in which the cluster runs
 */
export async function untilHealthy(
  guest: Guest,
  holds: (status: ClusterStatus) => boolean = () => true,
  root = '',
): Promise<ClusterStatus> {
  const probe = async (): Promise<ClusterStatus | null> => {
    const { exitCode, stdout } = await guest.run(`curl -sf --unix-socket ${root}/run/regent/regent/daemon.sock http://regent/v1/status`);
    const status = exitCode === 0 ? (JSON.parse(stdout) as ClusterStatus) : null;
    return status?.whole === true && holds(status) ? status : null;
  };
  return until('the cluster is healthy', probe, 120_000 * slowdown, 1_000 * slowdown);
}

export async function up(guest: Guest, options = ''): Promise<void> {
  assert.match(await regent(guest, `up ${options} | tee ${upOutput}`), /^Jupyter +http:\/\/127\.0\.0\.1:8888\/lab\?token=/m);
  assert.equal((await untilHealthy(guest)).containers.length, 3);
}

/** Uses the URL that the first `up` printed. */
export async function withJupyter(guest: Guest, use: (jupyter: JupyterClient) => Promise<void>): Promise<void> {
  const url = String(/^Jupyter +(\S+)/m.exec(await guest.sh(`cat ${upOutput}`))?.[1]);
  const tunnel = await guest.forward(new URL(url).port);
  try {
    await using jupyter = await JupyterClient.open(guest.pid, url, { slowdown });
    await use(jupyter);
  } finally {
    tunnel.kill();
  }
}

export const guestFacts: Stages = {
  async 'the guest has cgroup v2, systemd, AppArmor, swap and a noexec /run'(guest) {
    const facts = `systemctl is-system-running --wait; stat -f -c %T /sys/fs/cgroup; aa-enabled; swapon --noheadings --show=TYPE
      findmnt --noheadings --output OPTIONS /run | grep -o noexec`;
    assert.deepEqual((await guest.sh(facts)).trim().split('\n'), ['running', 'cgroup2fs', 'Yes', 'partition', 'noexec']);
  },
};

export const firstStart: Stages = {
  ...guestFacts,

  async 'doctor finds no error'(guest) {
    const report = await regent(guest, 'doctor');
    assert.match(report, /No errors/);
    assert.doesNotMatch(report, /^skipped/m);
  },

  'up prints the URL of a healthy cluster': (guest) => up(guest),

  async 'verify passes'(guest) {
    assert.match(await regent(guest, 'verify'), /C9/);
  },
};
