/** The state that the steps of one deploy share. */
import { RegentError } from '../../../domain/errors.ts';
import type { Deployment, Host } from '../deployment.ts';
import { detailsOf, reportedBy, type Obstacle } from '../../../domain/monitoring/obstacle.ts';
import type { Shutdown } from '../from-glusterfs/steps.ts';
import type { Part } from '../part.ts';
import type { HostPaths } from '../paths.ts';
import { deploymentAt, type Plan } from '../plan/plan.ts';
import type { Stage } from '../plan/stages.ts';
import type { BackupSource } from '../plan/target.ts';
import { recordFormat, type DeploymentRecord } from '../record.ts';
import { inParallel, type Server } from '../server.ts';

/** The containers, as the active daemon manages them. */
export interface Workload {
  /** `null` if the cluster is healthy. Never rejects. */
  problem(): Promise<string | null>;
  isPaused(): Promise<boolean>;
  /** Resolves when no container runs on the host. */
  drain(host: Host): Promise<void>;
  undrain(names: readonly string[]): Promise<void>;
  /** Applies the named container settings of the deployment, and waits for the rollout. */
  change(deployment: Deployment, flags: readonly string[]): Promise<void>;
}

export interface Environment {
  readonly parts: readonly Part[];
  readonly paths: HostPaths;
  readonly workloadOf: (controlServers: readonly Server[]) => Workload;
  readonly shutdownOf: (record: DeploymentRecord, controlServers: readonly Server[]) => Shutdown;
  readonly clock: { now(): number; sleep(ms: number): Promise<void> };
  /** Reports what the current step does or waits for. */
  readonly onDetail: (text: string) => void;
  /** The timeout of a wait. It restarts whenever the wait makes progress. */
  readonly waitTimeoutMs: number;
  /** Restart services although other hosts are unhealthy. */
  readonly isForced: boolean;
  readonly backup?: BackupSource | undefined;
}

export interface Report {
  readonly changes: { readonly host: string; readonly part: string; readonly change: string }[];
  readonly restarted: { readonly host: string; readonly unit: string }[];
  readonly notes: string[];
}

type Question = (server: Server) => Promise<Obstacle | null>;

const pollMs = { first: 200, longest: 2_000 };

export class Session {
  readonly environment: Environment;
  readonly report: Report = { changes: [], restarted: [], notes: [] };
  plan: Plan;
  record: DeploymentRecord;
  /** Whether the containers were healthy when the stage began. If so, restarts wait for them too. */
  guardsWorkload = false;

  constructor(environment: Environment, plan: Plan) {
    const { fleet, target, lastIndex } = plan;
    this.environment = environment;
    this.plan = plan;
    this.record = fleet.record ?? {
      format: recordFormat,
      serial: 0,
      state: 'claimed',
      deployment: deploymentAt(plan, this.stage(0)),
      settled: null,
      joining: [],
      lastIndex,
      release: target.release,
      imageInputs: target.imageInputs,
      restore: environment.backup === undefined ? null : { backupId: environment.backup.id, step: 'files' },
    };
  }

  /** The reachable hosts of the record. */
  get hosts(): readonly Host[] {
    return this.record.deployment.hosts.filter(({ index }) => this.plan.servers.has(index));
  }

  get established(): readonly Host[] {
    return this.hosts.filter(({ index }) => !this.record.joining.includes(index));
  }

  get workload(): Workload {
    return this.environment.workloadOf(this.hosts.filter(({ seat }) => seat !== null).map((host) => this.serverOf(host)));
  }

  stage(position: number): Stage {
    const stage = this.plan.stages[position];
    if (stage === undefined) throw new Error(`the plan has no stage ${position}`);
    return stage;
  }

  serverOf({ index, ssh }: Host): Server {
    const surveyed = this.plan.servers.get(index);
    if (surveyed === undefined) throw new Error(`${ssh} is not connected`);
    return surveyed.server;
  }

  /** Joining hosts store the record first: one that the record lists but that lacks it would look like a host that lost its disk. */
  async commit(change: Partial<DeploymentRecord>): Promise<void> {
    this.record = { ...this.record, ...change, serial: this.record.serial + 1 };
    const { established } = this;
    for (const group of [this.hosts.filter((host) => !established.includes(host)), established])
      await inParallel(group, (host) =>
        this.serverOf(host).call('store', { ...this.record, self: host.index }, this.plan.secretsFor(host)),
      );
  }

  /**
   * Polls until there is no problem. A backlog that was not seen before counts as progress, and extends the deadline.
   *
   * @throws {RegentError} `REGENT_TIMEOUT`
   */
  async waitUntil(probe: () => Promise<Obstacle | null>, advice: () => string | Promise<string>): Promise<void> {
    const { clock, waitTimeoutMs, onDetail } = this.environment;
    let deadlineMs = clock.now() + waitTimeoutMs;
    const backlogs = new Set<number | undefined>();
    for (let pauseMs = pollMs.first; ; pauseMs = Math.min(pauseMs * 1.3, pollMs.longest)) {
      const problem = await probe();
      if (problem === null) return;
      const { message, backlog } = detailsOf(problem);
      if (!backlogs.has(backlog)) deadlineMs = clock.now() + waitTimeoutMs;
      backlogs.add(backlog);
      if (clock.now() >= deadlineMs) throw new RegentError('REGENT_TIMEOUT', `timed out: ${message}`, { next: await advice() });
      onDetail(message);
      await clock.sleep(pauseMs);
    }
  }

  /** Problems with a backlog come last: another problem may be why it keeps growing, and must be able to time out. */
  async problems(hosts: readonly Host[], ask: Question): Promise<readonly { readonly host: Host; readonly problem: Obstacle }[]> {
    const answers = await inParallel(hosts, async (host) => {
      const problem = await ask(this.serverOf(host));
      return problem === null ? [] : [{ host, problem: reportedBy(host.ssh, problem) }];
    });
    const rank = (problem: Obstacle): number => (detailsOf(problem).backlog === undefined ? 0 : 1);
    return answers.flat().sort((one, other) => rank(one.problem) - rank(other.problem));
  }

  async firstProblem(hosts: readonly Host[], ask: Question): Promise<Obstacle | null> {
    return (await this.problems(hosts, ask))[0]?.problem ?? null;
  }
}
