/**
 * Runs the real planner, statechart, steps and converger in virtual time. The parts are a network on every host, and a replicated store on
 * the control hosts whose quorum is checked after every change.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { controlHosts, isControlHost, type Deployment } from '../../../../src/modes/servers/deployment.ts';
import type { Obstacle } from '../../../../src/domain/monitoring/obstacle.ts';
import type { MoveStep } from '../../../../src/modes/servers/from-glusterfs/host.ts';
import { surveyBricks } from '../../../../src/modes/servers/from-glusterfs/plan.ts';
import type { Part } from '../../../../src/modes/servers/part.ts';
import { hostPaths, unitName } from '../../../../src/modes/servers/paths.ts';
import { describePlan } from '../../../../src/modes/servers/plan/describe.ts';
import { surveyFleet, type Fleet } from '../../../../src/modes/servers/plan/fleet.ts';
import { makePlan, requireUsableServers, type Plan } from '../../../../src/modes/servers/plan/plan.ts';
import type { Target } from '../../../../src/modes/servers/plan/target.ts';
import type { Orders } from '../../../../src/modes/servers/record.ts';
import { runDeployment } from '../../../../src/modes/servers/run-deployment.ts';
import type { Environment, Report } from '../../../../src/modes/servers/steps/session.ts';
import { undeployFleet } from '../../../../src/modes/servers/undeploy.ts';
import { RegentError } from '../../../../src/domain/errors.ts';
import { parseHostEntry } from '../../../../src/domain/settings/host-list.ts';
import { emptyArchive, SimulatedServer } from './simulated-server.ts';

const startupMs = 400;
const wanted = '[Install]\nWantedBy=multi-user.target\n';

export interface DeployOptions extends Partial<Target['deployment']> {
  readonly isForced?: boolean;
  readonly hasImage?: boolean;
  /** As releases up to 0.8.0 deploy it. */
  readonly hasGlusterfs?: boolean;
  readonly approve?: (steps: readonly string[], plan: Plan) => boolean | Promise<boolean>;
}

export class SimulatedSite implements Disposable {
  nowMs = 0;
  neighbours: readonly string[] = [];
  /** The changes of the latest command. */
  log: string[] = [];
  /** The connection is lost after this many changes. */
  interruptAfter = Infinity;
  /** Until then, the store's replicas differ. */
  healedAtMs = 0;
  /** The indexes of the store's members. */
  members: readonly number[] = [];
  /** The change that fails. */
  failing: string | null = null;
  /** How often work starts just before a stop. */
  lateWork = 0;
  /** What the daemon has stored. */
  orders: Orders | null = null;
  cephfs: 'empty' | 'copied' | 'compared' | 'in use' = 'empty';
  readonly details: string[] = [];
  readonly drained = new Set<string>();
  readonly containerSettings: Record<string, string | undefined> = {};
  readonly parts: Part[] = [this.#network(), this.#store()];
  readonly #servers = new Map<number, SimulatedServer>();
  /** In memory, because every write is synced. */
  readonly #root = mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'regent-site-'));
  readonly #violations: string[] = [];
  #mustHaveQuorum = false;

  server(number: number): SimulatedServer {
    return this.#servers.get(number) ?? this.reinstall(number);
  }

  reinstall(number: number): SimulatedServer {
    const server = new SimulatedServer(this, join(this.#root, randomUUID()), `192.0.2.${number}`);
    this.#servers.set(number, server);
    return server;
  }

  requireConnection(): void {
    if (this.log.length >= this.interruptAfter) throw new RegentError('REGENT_HOST_LOST', 'interrupted');
  }

  changed(what: string): void {
    this.log.push(what);
    if (what === this.failing) throw new Error(`cannot ${what}`);
    // A cluster that is stopped for the move of its share has no users.
    const isStopped = (): boolean => [...this.#servers.values()].some(({ facts }) => facts.record?.move !== undefined);
    if (this.#mustHaveQuorum && this.#voters() < 2 && !isStopped()) this.#violations.push(`no quorum after ${what}`);
    this.requireConnection();
  }

  moveShare({ brick, facts }: SimulatedServer, step: MoveStep): void {
    assert.ok(brick !== null && facts.record?.move?.step === 'files' && this.cephfs !== 'in use');
    for (const { isOn, enabled } of this.#servers.values()) assert.ok(!isOn || !enabled.has(unitName('lab', 'daemon')));
    if (step === 'copy') this.cephfs = 'copied';
    if (step === 'compare' && this.cephfs === 'copied') this.cephfs = 'compared';
    if (step === 'restoreOrders') this.orders = facts.record.move.orders ?? null;
  }

  async deploy(numbers: readonly number[], options: DeployOptions = {}): Promise<Report | undefined> {
    const { isForced = false, approve = () => true, ...settings } = options;
    const environment = this.#environment(isForced);
    this.log = [];
    this.#mustHaveQuorum = !isForced && this.#voters() >= 2;
    const session = await runDeployment(environment, {
      makePlan: async () => {
        const fleet = await this.#survey(numbers);
        requireUsableServers(fleet);
        return makePlan(fleet, targetOf(fleet, settings), this.parts, environment.paths, await surveyBricks(fleet, environment.paths));
      },
      approve: async (plan) => approve(await describePlan(plan), plan),
      onPhase: () => undefined,
    }).finally(() => assert.deepEqual(this.#violations, []));
    return session?.report;
  }

  async undeploy(numbers: readonly number[], withData = false): Promise<void> {
    this.log = [];
    this.#mustHaveQuorum = false;
    await undeployFleet(await this.#survey(numbers), {
      parts: this.parts,
      program: [],
      withData,
      saveKeys: async () => {
        this.changed('snapshot');
        return true;
      },
      tearDown: async () => this.changed('teardown'),
      phase: (_, work) => work(),
    });
  }

  /** Checks that exactly these servers form a healthy cluster, each running what the record says. */
  requireConverged(numbers: readonly number[]): Deployment {
    const servers = numbers.map((number) => this.server(number));
    const { deployment } = servers[0]?.facts.record ?? assert.fail('no record');
    assert.deepEqual(deployment.hosts.map(({ address }) => address).sort(), servers.map(({ address }) => address).sort());
    assert.deepEqual(
      controlHosts(deployment).map(({ seat }) => seat),
      [1, 2, 3],
    );
    assert.deepEqual([deployment.departed, [...this.drained], this.#voters()], [[], [], 3]);
    for (const { facts, active, enabled } of servers) {
      const isControl = controlHosts(deployment).some(({ index }) => index === facts.record?.self);
      assert.deepEqual([facts.record?.state, facts.record?.joining, facts.record?.deployment], ['running', [], deployment]);
      assert.equal(active.get('network.service')?.config, networkConfig(deployment));
      assert.equal(active.get('network.service')?.definition, `# ${deployment.version}\n${wanted}`);
      assert.equal(active.get('store.service')?.config, isControl ? storeConfig(deployment, facts.secrets['store']) : undefined);
      assert.equal('store' in facts.secrets, isControl);
      assert.deepEqual(enabled, new Set(active.keys()));
    }
    return deployment;
  }

  [Symbol.dispose](): void {
    rmSync(this.#root, { recursive: true });
  }

  #at(address: string): SimulatedServer {
    return this.server(Number(address.split('.')[3]));
  }

  #survey(numbers: readonly number[]): Promise<Fleet> {
    return surveyFleet(
      numbers.flatMap((number) => parseHostEntry(`192.0.2.${number}`) ?? []),
      (ssh) => this.#at(ssh).connect(),
    );
  }

  #isVoter({ isOn, active, paths }: SimulatedServer): boolean {
    const { sinceMs = Infinity, config = '' } = active.get('store.service') ?? {};
    const isUp = isOn && this.nowMs >= sinceMs + startupMs && !config.includes('invalid');
    return isUp && this.members.some((index) => existsSync(join(paths.data, `replica-${index}`)));
  }

  #voters(): number {
    return [...this.#servers.values()].filter((server) => this.#isVoter(server)).length;
  }

  #network(): Part {
    return {
      name: 'network',
      runsOn: () => true,
      needs: () => ({ prerequisites: [{ anyOf: ['mesos'], message: 'Mesos is not installed', fix: 'Set mesos-package.' }] }),
      check: async ({ deployment, host }) => {
        if (deployment.values['refused-by'] === host.name) throw new RegentError('REGENT_USAGE', 'the setting is refused');
      },
      resources: ({ deployment, paths }) => {
        const path = join(paths.config, 'network.service.conf');
        const unit = { name: 'network.service', text: `# ${deployment.version}\n${wanted}`, reloadOn: [path] };
        return { files: [{ path, content: networkConfig(deployment) }], units: [unit] };
      },
    };
  }

  #store(): Part {
    const healing = (): Obstacle | null =>
      this.nowMs < this.healedAtMs ? { message: 'healing', backlog: this.healedAtMs - this.nowMs } : null;
    const indexesOf = (deployment: Deployment): readonly number[] => controlHosts(deployment).map(({ index }) => index);
    return {
      name: 'store',
      runsOn: ({ host }) => isControlHost(host),
      needs: () => ({ packages: [{ name: 'store', provides: 'store' }], ports: [{ port: 2379, protocol: 'tcp' }] }),
      createSecrets: () => ({ store: randomUUID() }),
      resources: ({ deployment, paths, secrets }) => {
        const path = join(paths.config, 'store.service.conf');
        return {
          files: [{ path, content: storeConfig(deployment, secrets['store']) }],
          units: [{ name: 'store.service', text: wanted, restartOn: [path] }],
        };
      },
      changeMembers: async ({ deployment }) => {
        if (this.#voters() < 2) throw new Error('no quorum');
        this.members = indexesOf(deployment);
        this.changed('members');
      },
      prepare: async ({ deployment, host, paths }) => {
        assert.ok(this.#at(host.address).commands.has('store'));
        if (this.members.length === 0 && host.isInitial) this.members = indexesOf(deployment);
        writeFileSync(join(paths.data, `replica-${host.index}`), '');
      },
      health: async ({ host }) => (this.#isVoter(this.#at(host.address)) ? healing() : 'not a voter'),
      canLose: async () => healing(),
    };
  }

  #environment(isForced: boolean): Environment {
    return {
      parts: this.parts,
      paths: hostPaths('lab'),
      clock: { now: () => this.nowMs, sleep: async (ms) => void (this.nowMs += ms) },
      onDetail: (text) => void this.details.push(text),
      waitTimeoutMs: 10_000,
      isForced,
      shutdownOf: () => ({
        hasDaemon: async () => this.orders !== null,
        awaitWork: async () => this.changed('await work'),
        saveState: async () => {
          this.changed('save state');
          return { hasWork: this.lateWork-- > 0 };
        },
        tearDown: async () => {
          this.orders = null;
          this.changed('teardown');
        },
      }),
      workloadOf: () => ({
        problem: async () => null,
        isPaused: async () => false,
        drain: async ({ name }) => {
          this.drained.add(name);
          this.changed(`drain ${name}`);
        },
        undrain: async (names) => names.forEach((name) => this.drained.delete(name)),
        change: async ({ values, image }, flags) => {
          for (const flag of flags) this.containerSettings[flag] = flag === 'image' ? image.tag : values[flag];
          if (flags.length > 0) this.changed('rollout');
        },
      }),
    };
  }
}

const networkConfig = ({ hosts }: Deployment): string => hosts.map(({ meshAddress }) => meshAddress).join();
const storeConfig = ({ version, values }: Deployment, secret?: string): string => `${version} ${values['store']} ${secret}`;

function targetOf({ record }: Fleet, { hasImage = true, hasGlusterfs = false, ...settings }: DeployOptions): Target {
  const engine = { kind: 'installed', folder: null } as const;
  const deployment = {
    id: record?.deployment.id ?? randomUUID(),
    name: 'lab',
    version: '1',
    floatingAddress: '192.0.2.100',
    ports: { gateway: 443, api: 7443, mesh: 51_871 },
    meshNetwork: '10.230.0.0/24',
    pool: '10.231.0.0/16',
    mesos: engine,
    calico: engine,
    image: { tag: 'first', archive: '' },
    ...(!hasGlusterfs && settings.values?.storage === undefined && { ceph: { folder: '', storeMib: 4_096 } }),
    values: {},
    ...settings,
  };
  return {
    deployment,
    secrets: {},
    program: [{ path: `versions/${deployment.version}`, sizeMib: 200, pack: emptyArchive }],
    artifacts: [{ path: `images/${deployment.image.tag}`, sizeMib: 600, pack: hasImage ? emptyArchive : null }],
    packages: null,
    release: { formats: hasGlusterfs ? {} : { ceph: 1 }, etcdMinor: 5 },
    imageInputs: deployment.image.tag,
  };
}

export async function deployedSite(numbers: readonly number[] = [1, 2, 3]): Promise<SimulatedSite> {
  const site = new SimulatedSite();
  await site.deploy(numbers);
  return site;
}
