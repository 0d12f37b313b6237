/** Seeded faults in overlapping pairs. A pair targets one server, so that a majority remains. The seed does not fix their timing. */
import { setTimeout as delay } from 'node:timers/promises';
import { Random } from '../../../../src/sim/random.ts';
import { containerProcesses, killAll } from '../../hosts/site/container-processes.ts';
import type { Server } from '../../hosts/site/site.ts';
import { storageUnits, type Scenario, type Stage } from './scenario.ts';

interface Fault {
  readonly name: string;
  inject(stage: Stage, server: Server): Promise<unknown>;
  revert?(stage: Stage, server: Server): Promise<unknown>;
}

const signal =
  (name: string, unit: string): Fault['inject'] =>
  ({ cluster }, server) =>
    cluster.systemctl(server, `kill --signal=${name}`, unit);

const processFaults: readonly Fault[] = [
  ...['daemon', 'gateway', 'infra-etcd', 'zookeeper', 'mesos-master', 'mesos-agent', 'felix', ...storageUnits, 'keepalived', 'mesh'].map(
    (unit) => ({
      name: `kill ${unit}`,
      inject: signal('KILL', unit),
    }),
  ),
  ...['daemon', 'gateway', 'infra-etcd'].map((unit) => ({
    name: `freeze ${unit}`,
    inject: signal('STOP', unit),
    revert: signal('CONT', unit),
  })),
  {
    name: 'kill the container',
    async inject({ cluster }, { name }) {
      killAll(containerProcesses((await cluster.healthy()).containers.find(({ agent }) => agent === name)));
    },
  },
];

const heal = ({ site }: Stage): Promise<void> => site.network.heal();
const boot = (_: Stage, { host }: Server): Promise<void> => host.boot();

const hostFaults: readonly Fault[] = [
  { name: 'power cut', inject: ({ site }, server) => site.cut(server), revert: boot },
  { name: 'reboot', inject: (_, { host }) => host.shutDown(), revert: boot },
  { name: 'partition', inject: ({ site }, { name }) => site.network.partition(name), revert: heal },
  {
    name: 'partition from one peer',
    inject: ({ site }, server) => site.network.partition(server.name, site.servers.find((other) => other !== server)?.name),
    revert: heal,
  },
  { name: '20 ms delay', inject: ({ site }) => site.network.setDelay(20), revert: ({ site }) => site.network.setDelay(0) },
];

/** Each fault that affects the share, once for each seed. */
export const storageFaults: Scenario = {
  checksFiles: true,
  async run(stage) {
    const { site, cluster, user, log } = stage;
    const faults: readonly Fault[] = [
      ...[...storageUnits, 'share'].map((unit) => ({ name: `kill ${unit}`, inject: signal('KILL', unit) })),
      ...hostFaults.filter(({ name }) => name.startsWith('partition') || name === 'power cut'),
    ];
    for (let { seed } = stage; seed < stage.seed + stage.seedCount; seed += 1) {
      const random = new Random(seed);
      const first = random.int(0, faults.length - 1);
      for (const fault of [...faults.slice(first), ...faults.slice(0, first)]) {
        const server = random.pick(site.servers);
        log(`seed ${seed}, ${server.name}: ${fault.name}`);
        await fault.inject(stage, server);
        await delay(random.int(5_000, 10_000));
        await fault.revert?.(stage, server);
        await user.saved();
        await cluster.redundant();
      }
    }
  },
};

export const mixedFaults: Scenario = {
  checksFiles: true,
  async run(stage) {
    const { site, cluster, user, seed, faultCount, log } = stage;
    const random = new Random(seed);
    for (let count = 0; count < faultCount;) {
      const server = random.pick(site.servers);
      const group = [random.pick(processFaults), random.pick(hostFaults)].slice(0, faultCount - count);
      for (const fault of group) {
        count += 1;
        log(`${count}/${faultCount} ${server.name}: ${fault.name}`);
        await fault.inject(stage, server);
        await delay(random.int(500, 10_000));
      }
      for (const fault of group.toReversed()) await fault.revert?.(stage, server);
      await user.saved();
      await cluster.redundant();
    }
  },
};
