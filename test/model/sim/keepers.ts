/**
 * The fencing statechart of each host, what it needs of Ceph, the faults that concern it, and its invariants. Keepers share nothing with
 * the daemons, so they have their own generator, clock and network.
 */
import { createActor, type ActorRefFrom } from 'xstate';
import { composeFencing, keeperReportOf } from '../../../src/composition.ts';
import { watchedBy, type Answer, type Member } from '../../../src/domain/storage/fencing.ts';
import type { Admission, Fence, Round, StorageHost } from '../../../src/ports/storage-host.ts';
import { Network, type Place } from '../../../src/sim/network.ts';
import type { Random } from '../../../src/sim/random.ts';
import { VirtualClock } from '../../../src/sim/virtual-clock.ts';

const answerTimeoutMs = 400;
/** For this long after a host's last fault, a decision against it may still take effect. */
const graceMs = 4_000;

interface Keeper {
  readonly place: Place;
  readonly actor: ActorRefFrom<ReturnType<typeof composeFencing>>;
  /** The clients that have been reported to it. */
  readonly knownClients: Set<string>;
}

export interface KeptHost extends Member {
  isUp: boolean;
  keeper: Keeper | null;
  admission: Admission;
  /** Its address is `null` until it has reached a monitor. */
  client: { address: string | null } | null;
  /** Whether the client is too busy to answer its keeper. */
  isClientBusy: boolean;
  /** Whether it has been fenced since it last began to serve. */
  isFenced: boolean;
  /** When it was last down, cut off from a host, or without a majority. */
  troubledMs: number;
}

export class SimKeepers {
  readonly clock = new VirtualClock();
  readonly network: Network;
  readonly hosts: readonly KeptHost[];
  readonly log: string[] = [];
  readonly violations: string[] = [];
  /** The host that runs Jupyter. */
  servingHost: KeptHost;
  /** Whether the hosts had settled before the current fault, and no other fault has begun since. */
  isSingleFault = true;
  /** The hosts whose next round gets no answers. */
  readonly losingRound = new Set<KeptHost>();
  readonly #random: Random;
  readonly #exited = new Set<string>();
  readonly #blocklist = new Set<string>();
  #count = 0;

  /** The first three hosts have a replica. */
  constructor(random: Random, hostCount: number) {
    this.#random = random;
    this.network = new Network(this.clock, random);
    this.hosts = Array.from({ length: hostCount }, (_, k) => ({
      name: `host${k + 1}`,
      hasReplica: k < 3,
      isUp: true,
      keeper: null,
      admission: 'all',
      client: null,
      isClientBusy: false,
      isFenced: false,
      troubledMs: -Infinity,
    }));
    this.servingHost = random.pick(this.hosts);
    for (const host of this.hosts) this.clock.setTimeout(() => this.startKeeper(host), random.int(0, 500));
    this.#supervise();
  }

  note(sentence: string): void {
    this.log.push(`${this.clock.now() / 1_000} ${sentence}`);
  }

  /** Returns early if an invariant is violated. */
  async run(forMs: number): Promise<void> {
    const endMs = this.clock.now() + forMs;
    do await new Promise((resolve) => process.nextTick(resolve));
    while (this.violations.length === 0 && this.clock.step(endMs));
    if (this.violations.length === 0) this.clock.skipTo(endMs);
  }

  startKeeper(host: KeptHost): void {
    if (!host.isUp || host.keeper !== null) return;
    const place = `${host.name}/keeper-${++this.#count}`;
    const knownClients = new Set<string>();
    this.network.drift(place, this.#random.int(-2, 2) / 1_000);
    const members = this.hosts.map(({ name, hasReplica }) => ({ name, hasReplica }));
    const input = { self: { name: host.name, hasReplica: host.hasReplica }, members };
    const actor = createActor(composeFencing(this.#port(host, place, knownClients)), { input, clock: this.network.clockOf(place) });
    actor.subscribe({ error: (error) => this.violations.push(`the keeper of ${host.name} failed: ${String(error)}`) });
    actor.on('decision', (event) => {
      this.note(`${host.name}: ${event.sentence}`);
      if (event.code === 'storage.host_excluded') this.#checkExclusion(event.fields as { host: string; hosts: readonly string[] });
    });
    host.keeper = { place, actor, knownClients };
    actor.start();
  }

  killKeeper(host: KeptHost): void {
    if (host.keeper !== null) this.network.end(host.keeper.place);
    host.keeper = null;
  }

  killClient(host: KeptHost): void {
    if (host.client?.address != null) this.#exited.add(host.client.address);
    host.client = null;
  }

  /** A boot forgets what the keeper has stopped. */
  powerOff(host: KeptHost): void {
    this.killKeeper(host);
    this.killClient(host);
    Object.assign(host, { isUp: false, admission: 'all' });
  }

  /** Describes why the storage still pauses; `null` if it does not. */
  failedRecovery(): string | null {
    const serving = this.hosts.filter(({ isUp, admission }) => isUp && admission === 'all');
    if (serving.filter(({ hasReplica }) => hasReplica).length < 2) return 'fewer than two replicas remain';
    for (const host of serving) {
      const other = watchedBy(host, serving).find((each) => !this.#reaches(host, each));
      if (other !== undefined) return `${host.name} and ${other.name} take part, but cannot reach each other`;
      if (host.client?.address == null || this.#blocklist.has(host.client.address)) return `${host.name} has no working client`;
    }
    const unfenced = this.hosts.find((host) => !serving.includes(host) && !host.isFenced);
    if (unfenced !== undefined) return `${unfenced.name} has left, but is not fenced`;
    // After overlapping faults, every keeper that knew a client may be gone. Ceph then evicts it after its own timeout.
    const isKnown = (client: string): boolean =>
      this.hosts.some(({ hasReplica, keeper }) => hasReplica && keeper?.knownClients.has(client));
    const client = [...this.#exited.difference(this.#blocklist)].find((each) => this.isSingleFault || isKnown(each));
    return client === undefined ? null : `the exited ${client} is not blocklisted`;
  }

  /** Call it well after the last fault has ended. */
  failedCheck(): string | null {
    const out = this.hosts.find(({ admission }) => admission !== 'all');
    const failure = out === undefined ? this.failedRecovery() : `${out.name} is not admitted again`;
    this.#exited.clear();
    return failure;
  }

  #reaches(one: KeptHost, other: KeptHost): boolean {
    return one.isUp && other.isUp && this.network.reaches(one.name, other.name) && this.network.reaches(other.name, one.name);
  }

  #hasQuorum(host: KeptHost): boolean {
    const monitors = this.hosts.filter(({ hasReplica, admission }) => hasReplica && admission !== 'none');
    return monitors.some((one) => this.#reaches(host, one) && monitors.some((other) => other !== one && this.#reaches(one, other)));
  }

  /** Restarts clients as their supervisors do, and notes which hosts have a fault. */
  #supervise(): void {
    const [now, living] = [this.clock.now(), this.hosts.filter(({ isUp }) => isUp)];
    const hasMajority = living.filter(({ hasReplica }) => hasReplica).length >= 2;
    for (const host of this.hosts) {
      if (host.client?.address === null && this.#hasQuorum(host)) host.client.address = `client-${++this.#count} of ${host.name}`;
      if (host.isUp && host.admission === 'all') host.client ??= { address: null };
      // A stalled keeper learns of the end of a fault only when it resumes.
      const isUnaware = now - host.troubledMs < graceMs && host.keeper !== null && this.network.isFrozen(host.keeper.place);
      if (!host.isUp || !hasMajority || isUnaware || watchedBy(host, living).some((other) => !this.#reaches(host, other)))
        host.troubledMs = now;
    }
    this.clock.setTimeout(() => this.#supervise(), 250);
  }

  #requireTrouble(host: KeptHost, what: string): void {
    if (this.clock.now() - host.troubledMs > graceMs) this.violations.push(`${host.name} is ${what}, although it is up and has no cut`);
  }

  #checkExclusion({ host, hosts }: { readonly host: string; readonly hosts: readonly string[] }): void {
    const pair = this.hosts.filter(({ name }) => hosts.includes(name));
    const excluded = pair.find(({ name }) => name === host);
    if (excluded === undefined) return void this.violations.push(`${host} is excluded for a cut of other hosts`);
    this.#requireTrouble(excluded, 'excluded');
    if (!pair.every(({ hasReplica }) => hasReplica)) {
      if (excluded.hasReplica) this.violations.push(`the replica on ${host} is given up for a host without one`);
    } else if (this.isSingleFault && excluded === this.servingHost) this.violations.push(`${host} is excluded, although it runs Jupyter`);
  }

  #fence({ hosts, clients }: Fence): void {
    for (const host of this.hosts) {
      const isEvicted = clients.includes(host.client?.address ?? '');
      if (hosts.includes(host.name)) host.isFenced = true;
      if (hosts.includes(host.name) || isEvicted) this.#requireTrouble(host, isEvicted ? 'evicted' : 'fenced');
      if (this.isSingleFault && isEvicted) this.violations.push(`${host.name} is fenced while its client runs`);
    }
    for (const client of clients) this.#blocklist.add(client);
  }

  #answerOf(peer: KeptHost, asker: KeptHost): Answer {
    if (this.losingRound.has(asker) || !this.#reaches(asker, peer)) return 'silent';
    const { keeper } = peer;
    return (keeper === null || this.network.isFrozen(keeper.place) ? null : keeperReportOf(keeper.actor.getSnapshot())) ?? 'alive';
  }

  #port(host: KeptHost, place: Place, knownClients: Set<string>): StorageHost {
    const [random, clock] = [this.#random, this.network.clockOf(place)];
    const pause = (ms: number): Promise<unknown> => new Promise((resolve) => clock.setTimeout(() => resolve(null), ms));
    const readClient = (): Round['client'] => {
      if (host.client === null) return null;
      const { address } = host.client;
      return address === null || host.isClientBusy ? 'unknown' : { address, isEvicted: this.#blocklist.has(address) };
    };
    return {
      survey: async (signal) => {
        const answers = watchedBy(host, this.hosts).map((peer) => [peer.name, this.#answerOf(peer, host)] as const);
        const [client, startMs] = [readClient(), clock.now()];
        this.losingRound.delete(host);
        await pause(answers.some(([, answer]) => typeof answer === 'string') ? answerTimeoutMs : 2);
        // A stall can make every request of the round time out.
        if (clock.now() - startMs > answerTimeoutMs + 1) return { answers: {}, client: 'unknown' };
        for (const [, answer] of answers)
          if (!signal.aborted && typeof answer !== 'string' && answer.client?.startsWith('client')) knownClients.add(answer.client);
        return { answers: Object.fromEntries(answers), client };
      },
      findServingHost: async () => {
        await pause(this.isSingleFault ? random.int(5, 900) : random.int(5, 1_500));
        if (!this.isSingleFault && random.chance(0.2)) throw new Error('the infra etcd is unreachable');
        return this.servingHost.name;
      },
      // The command is a process of its own, which a stall of the keeper does not delay.
      fence: async (fence) => {
        await new Promise((resolve) => this.clock.setTimeout(() => resolve(null), random.int(30, 800)));
        const isAccepted = !this.network.isDead(place) && this.#hasQuorum(host);
        if (isAccepted) this.#fence(fence);
        await pause(isAccepted ? 1 : 3_000);
        if (!isAccepted) throw new Error('the monitors have no quorum');
      },
      admit: (admission) => {
        if (admission === 'all') host.isFenced = false;
        else {
          if (host.admission === 'all') this.#requireTrouble(host, 'unmounted');
          this.killClient(host);
        }
        host.admission = admission;
      },
      remount: () => {
        if (host.client?.address != null && !this.#blocklist.has(host.client.address)) this.#requireTrouble(host, 'remounted');
        this.killClient(host);
      },
    };
  }
}
