/** The faults of the storage keepers' simulation, and its runs. */
import { watchedBy } from '../../../src/domain/storage/fencing.ts';
import { SimKeepers, type KeptHost } from './keepers.ts';
import { Random } from '../../../src/sim/random.ts';

/** From a single fault until the remaining hosts can write again, without Ceph's own pause. */
const recoveryMs = 8_000;
/** From the end of the last fault until every host serves again. */
const settlingMs = 11_000;

/** Begins a fault on `host`, or between it and `peer`. Returns the function that ends it. */
type KeeperFault = (sim: SimKeepers, host: KeptHost, peer: KeptHost, random: Random) => () => void;

const nothing = (): void => undefined;

const keeperFaults = {
  'power cut'(sim, host, _, random) {
    sim.powerOff(host);
    return () => {
      host.isUp = true;
      sim.clock.setTimeout(() => sim.startKeeper(host), random.int(0, 1_000));
    };
  },
  'keeper restart'(sim, host) {
    sim.killKeeper(host);
    return () => sim.startKeeper(host);
  },
  'keeper restart beside a busy client'(sim, host) {
    sim.killKeeper(host);
    sim.startKeeper(host);
    host.isClientBusy = true;
    return () => void (host.isClientBusy = false);
  },
  'keeper stall'({ network }, { keeper }) {
    if (keeper === null) return nothing;
    network.freeze(keeper.place);
    return () => network.wake(keeper.place);
  },
  'client exit'(sim, host) {
    sim.killClient(host);
    return nothing;
  },
  'lost round'(sim, host) {
    sim.losingRound.add(host);
    return nothing;
  },
  'full partition'({ network }, { name }) {
    network.cut(name);
    return () => network.heal(name);
  },
  'partial partition'({ network }, { name }, peer) {
    network.cut(name, peer.name);
    return () => network.heal(name, peer.name);
  },
  'flapping partition'(sim, { name }, peer, random) {
    const other = random.pick([peer.name, '*']);
    let timer: object;
    const flap = (isCut: boolean): void => {
      sim.network[isCut ? 'cut' : 'heal'](name, other);
      timer = sim.clock.setTimeout(() => flap(!isCut), random.int(200, 5_000));
    };
    flap(true);
    return () => {
      sim.clock.clearTimeout(timer);
      sim.network.heal(name, other);
    };
  },
} as const satisfies Readonly<Record<string, KeeperFault>>;

type FaultName = keyof typeof keeperFaults;

const names = Object.keys(keeperFaults) as readonly FaultName[];
/** The faults after which a host must leave the storage. */
const lasting: readonly FaultName[] = ['power cut', 'full partition', 'partial partition'];

function begin(sim: SimKeepers, random: Random, name: FaultName): () => void {
  const host = random.pick(sim.hosts);
  const peer = random.pick(watchedBy(host, sim.hosts));
  const text = `${name} of ${host.name}${/^(partial|flapping)/.test(name) ? ` and ${peer.name}` : ''}`;
  const end = keeperFaults[name](sim, host, peer, random);
  sim.note(`FAULT: ${text}`);
  return () => {
    sim.note(`END: ${text}`);
    end();
  };
}

function check(sim: SimKeepers, when: string, failure: string | null): void {
  if (failure !== null) sim.violations.push(`${when}, ${failure}`);
}

/** One fault. If it lasts, a keeper also restarts, stalls or loses a round after the recovery, which must change nothing. */
async function singleFault(sim: SimKeepers, random: Random): Promise<void> {
  const name = random.pick([...lasting, ...lasting, ...names.filter((each) => each !== 'flapping partition')]);
  const end = begin(sim, random, name);
  if (lasting.includes(name) && random.chance(0.7)) {
    await sim.run(recoveryMs);
    check(sim, `${recoveryMs} ms after a ${name}`, sim.failedRecovery());
    const endSecond = begin(sim, random, random.pick(['keeper restart', 'keeper stall', 'lost round'] as const));
    sim.clock.setTimeout(endSecond, random.int(1, 4_000));
    for (let step = 0; step < 16; step += 1) {
      await sim.run(500);
      check(sim, `during a lasting ${name}`, sim.failedRecovery());
    }
  } else await sim.run(random.int(100, 6_000));
  end();
}

async function overlappingFaults(sim: SimKeepers, random: Random): Promise<void> {
  sim.isSingleFault = false;
  let endMs = 0;
  for (let count = random.int(2, 6); count > 0; count -= 1) {
    const [startMs, forMs] = [random.int(0, 8_000), random.int(100, random.pick([4_000, 15_000]))];
    const name = random.pick([...names, 'partial partition', 'partial partition', 'keeper stall'] as const);
    sim.clock.setTimeout(() => sim.clock.setTimeout(begin(sim, random, name), forMs), startMs);
    endMs = Math.max(endMs, startMs + forMs);
  }
  await sim.run(endMs);
}

/** Runs three to five keepers through episodes of faults, until an invariant is violated. */
export async function simulateKeepers(seed: number, episodes: number): Promise<SimKeepers> {
  const random = new Random(seed ^ 0xfe9ce);
  const sim = new SimKeepers(random, random.pick([3, 3, 4, 5]));
  await sim.run(random.int(3_500, 4_000));
  for (let episode = 0; episode < episodes && sim.violations.length === 0; episode += 1) {
    sim.servingHost = random.pick(sim.hosts);
    sim.isSingleFault = true;
    await random.pick([singleFault, overlappingFaults])(sim, random);
    await sim.run(settlingMs);
    check(sim, `${settlingMs} ms after the last fault`, sim.failedCheck());
  }
  return sim;
}
