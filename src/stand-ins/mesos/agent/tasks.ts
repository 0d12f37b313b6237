/** Launches, watches and kills the agent's tasks, and checkpoints them so that a restarted agent can recover them. */
import { randomBytes, randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { cniIdLabel } from '../../../protocols/docker/labels.ts';
import type { Message } from '../../../protocols/mesos/codec.ts';
import type { AgentTask } from '../agent-protocol.ts';
import { seconds } from '../clock.ts';
import { log } from '../http.ts';
import type { Cni } from './cni.ts';
import { cniNetworkOf, containerConfig, needsContainer, type NetworkInfo } from './container-config.ts';
import { addressOf, DockerError, type Docker, type Exit, type Inspected } from './docker.ts';
import { followExecutor, signalCommand, startExecutor, type ExitStatus } from './executor.ts';
import { isProgrammed } from './felix-status.ts';
import { Removals } from './removals.ts';
import { taskKey, TaskStore, type StoredTask } from './task-store.ts';

export interface TasksOptions {
  readonly workDir: string;
  readonly ip: string;
  readonly docker: Docker;
  readonly cni: Cni;
  /** Folder of Felix's endpoint status files, or `null` not to wait for Felix. */
  readonly endpointStatusDir: string | null;
  readonly agentId: () => string;
  readonly report: (frameworkId: string, status: Message, latestState: string) => void;
}

const terminal = new Set(['TASK_FINISHED', 'TASK_FAILED', 'TASK_KILLED', 'TASK_ERROR', 'TASK_LOST', 'TASK_DROPPED']);
const ownerLabel = 'regent.mesos.agent';
/** Container labels that hold the arguments of CNI DEL, so that an agent that lost its work directory can release the address. */
const cniLabels = { id: cniIdLabel, network: 'regent.mesos.network' } as const;
/** Delay before retrying a failed scan for orphaned containers. */
const orphanRetryMs = 1_000;
/** A failed container's removal waits this long, to leave the CPU to the failover. */
const failoverMs = 1_500;
/** Backoff for resending an unacknowledged update. As in Mesos, it doubles from 10 s to 10 min. */
const retryMs = { shortest: 10_000, longest: 600_000 } as const;
/** Default time between SIGTERM and SIGKILL, if the scheduler gives no kill policy. */
const graceMs = { docker: 5_000, command: 3_000 } as const;

export class Tasks {
  readonly #options: TasksOptions;
  readonly #store: TaskStore;
  readonly #removals: Removals;
  readonly #tasks = new Map<string, StoredTask>();
  readonly #retries = new Map<StoredTask, NodeJS.Timeout>();

  constructor(options: TasksOptions) {
    this.#options = options;
    this.#store = new TaskStore(join(options.workDir, 'tasks'));
    this.#removals = new Removals(join(options.workDir, 'removals'), options.docker, options.cni);
    for (const task of this.#store.load()) this.#tasks.set(taskKey(task), task);
  }

  /** The tasks to include in a registration. */
  get running(): readonly AgentTask[] {
    return [...this.#tasks.values()].map(({ info, framework, state, statuses }) => ({ task: info, framework, state, statuses }));
  }

  get count(): number {
    return this.#tasks.size;
  }

  /** Number of status updates that frameworks have not acknowledged. */
  get unacknowledged(): number {
    return [...this.#tasks.values()].reduce((sum, { pending }) => sum + pending.length, 0);
  }

  /** After a restart, resumes watching running tasks, reports those that exited meanwhile, and removes orphaned containers. */
  async recover(): Promise<void> {
    this.#removals.resume();
    for (const task of this.#tasks.values()) {
      if (terminal.has(task.state)) continue;
      if (task.dockerId !== null && isLaunched(task)) this.#watch(task, task.dockerId);
      else if (task.pid !== null) followExecutor(task.pid, this.#executorFolder(task), (outcome) => this.#commandEnded(task, outcome));
      else this.#launchBroke(task);
    }
    await this.#removeOrphans();
  }

  /**
   * Removes the containers that belong to no task. An orphan remains if the agent lost its work directory, or was killed before it
   * checkpointed the container's id.
   */
  async #removeOrphans(): Promise<void> {
    const { docker, workDir } = this.#options;
    try {
      for (const id of await docker.withLabel(`${ownerLabel}=${workDir}`)) {
        if (this.#removals.isRemoving(id) || this.#hasTask(({ dockerId }) => dockerId === id)) continue;
        const { Labels = {} } = ((await docker.inspect(id))['Config'] ?? {}) as { Labels?: Readonly<Record<string, string>> };
        const cniId = Labels[cniLabels.id] ?? '';
        // A launch in progress has just created this container and does not have its id yet.
        if (this.#hasTask((task) => task.cniId === cniId && !terminal.has(task.state))) continue;
        log('removing a container without a task', { id });
        const network = Labels[cniLabels.network];
        await this.#removals.remove({
          taskId: Labels['regent.mesos.task'] ?? '',
          network: network === undefined ? null : (JSON.parse(network) as NetworkInfo),
          cniId: cniId === '' ? id : cniId,
          dockerId: id,
        });
      }
    } catch (error) {
      log('cannot list orphaned containers yet', { error: String(error) });
      setTimeout(() => void this.#removeOrphans(), orphanRetryMs).unref();
    }
  }

  #hasTask(predicate: (task: StoredTask) => boolean): boolean {
    return [...this.#tasks.values()].some(predicate);
  }

  /** Fails a launch that a restart interrupted. Its progress is unknown, so the container may be running without a network. */
  #launchBroke(task: StoredTask): void {
    this.#fail(task, { message: 'The agent was restarted while the task was being launched', ...launchFailed });
    void this.#removeContainer(task);
  }

  launch(framework: Message, info: Message): void {
    const frameworkId = (framework['id'] as { value: string }).value;
    const taskId = (info['task_id'] as { value: string }).value;
    if (this.#tasks.has(taskKey({ frameworkId, taskId }))) return;
    const task: StoredTask = {
      info,
      framework,
      frameworkId,
      taskId,
      containerId: randomUUID(),
      cniId: randomBytes(16).toString('hex'),
      dockerId: null,
      pid: null,
      address: null,
      state: 'TASK_STAGING',
      killed: false,
      pending: [],
      statuses: [],
    };
    this.#tasks.set(taskKey({ frameworkId, taskId }), task);
    this.#store.save(task);
    const container = info['container'] as { type?: string } | undefined;
    const work = container?.type === 'DOCKER' ? this.#launchDocker(task) : this.#launchCommand(task);
    work.catch((error: unknown) => {
      log('launch failed', { taskId, error: String(error) });
      const reason = error instanceof Error ? error.message : String(error);
      void this.#removeContainer(task).finally(() =>
        this.#fail(task, { message: `Failed to launch container: ${reason}`, ...launchFailed }),
      );
    });
  }

  async #launchDocker(task: StoredTask): Promise<void> {
    const { docker, cni, workDir } = this.#options;
    const network = cniNetworkOf(task.info);
    const labels = {
      [ownerLabel]: workDir,
      'regent.mesos.task': task.taskId,
      [cniLabels.id]: task.cniId,
      ...(network === null ? {} : { [cniLabels.network]: JSON.stringify(network) }),
    };
    const id = await docker.create(`mesos-${task.containerId}`, containerConfig(task.info, labels));
    task.dockerId = id;
    this.#store.save(task);
    this.#update(task, 'TASK_STARTING', {});
    await docker.start(id);
    const inspected = await docker.inspect(id);
    if (network === null) task.address = addressOf(inspected);
    else {
      task.address = await cni.add(network, task.cniId, `/proc/${inspected.State.Pid}/ns/net`);
      this.#store.save(task);
      const folder = this.#options.endpointStatusDir;
      if (folder !== null && !(await isProgrammed(folder, task.cniId)))
        log('Felix has not confirmed the endpoint', { taskId: task.taskId });
    }
    if (task.killed) await docker.kill(id).catch(() => undefined);
    else this.#update(task, 'TASK_RUNNING', { data: dataOf(inspected) });
    this.#watch(task, id);
  }

  async #launchCommand(task: StoredTask): Promise<void> {
    if (needsContainer(task.info)) throw new Error('this agent runs images and CNI networks as containers of the type DOCKER only');
    const { pid, started } = await startExecutor(task.info, this.#executorFolder(task), (outcome) => this.#commandEnded(task, outcome));
    task.pid = pid;
    this.#update(task, 'TASK_STARTING', {});
    await started;
    if (terminal.has(task.state)) return;
    if (task.killed) this.#endCommand(task, graceMs.command);
    else this.#update(task, 'TASK_RUNNING', {});
  }

  /** Sends SIGTERM, then SIGKILL after the grace period. */
  #endCommand(task: StoredTask, afterMs: number): void {
    const folder = this.#executorFolder(task);
    signalCommand(folder, 'SIGTERM');
    setTimeout(() => {
      if (!terminal.has(task.state)) signalCommand(folder, 'SIGKILL');
    }, afterMs).unref();
  }

  #commandEnded(task: StoredTask, outcome: ExitStatus): void {
    if (outcome === null) {
      signalCommand(this.#executorFolder(task), 'SIGKILL');
      this.#fail(task, { message: 'Executor terminated', source: 'SOURCE_AGENT', reason: 'REASON_EXECUTOR_TERMINATED' });
    } else if ('signal' in outcome) this.#fail(task, { message: `Command terminated with signal ${describeSignal(outcome.signal)}` });
    else if (outcome.status === 0) this.#end(task, 'TASK_FINISHED', { message: 'Command exited with status 0' });
    else this.#fail(task, { message: `Command exited with status ${outcome.status}` });
  }

  /** Waits for the container to exit, retrying across restarts of the Docker engine. */
  #watch(task: StoredTask, dockerId: string): void {
    const { docker } = this.#options;
    docker.wait(dockerId).then(
      (exit) => this.#containerEnded(task, exit),
      (error: unknown) => {
        if (error instanceof DockerError && error.status === 404) return this.#containerEnded(task, { code: 137, isOutOfMemory: false });
        setTimeout(() => this.#watch(task, dockerId), 200);
      },
    );
  }

  #containerEnded(task: StoredTask, exit: Exit): void {
    const { code } = exit;
    const state = task.killed ? 'TASK_KILLED' : code === 0 ? 'TASK_FINISHED' : 'TASK_FAILED';
    const isOutOfMemory = state === 'TASK_FAILED' && exit.isOutOfMemory;
    // Send the status first, so that the scheduler does not wait for the container's removal.
    this.#end(task, state, {
      message: `${isOutOfMemory ? 'Memory limit exceeded: ' : ''}Container exited with status ${code}`,
      ...(isOutOfMemory && { reason: 'REASON_CONTAINER_LIMITATION_MEMORY' }),
    });
    void this.#removeContainer(task, state === 'TASK_FAILED' ? failoverMs : 0);
  }

  #removeContainer(task: StoredTask, delayMs = 0): Promise<void> {
    const isContainer = (task.info['container'] as { type?: string } | undefined)?.type === 'DOCKER';
    if (!isContainer) return Promise.resolve();
    const { taskId, cniId, dockerId } = task;
    return this.#removals.remove({ taskId, network: cniNetworkOf(task.info), cniId, dockerId }, delayMs);
  }

  kill(frameworkId: string, taskId: string, requestedGraceMs?: number): void {
    const task = this.#tasks.get(taskKey({ frameworkId, taskId }));
    if (task === undefined || terminal.has(task.state)) return;
    task.killed = true;
    this.#store.save(task);
    if (task.dockerId !== null) {
      const { docker } = this.#options;
      const id = task.dockerId;
      docker
        .stop(id, (requestedGraceMs ?? graceMs.docker) / 1000)
        .catch(() => docker.kill(id))
        .catch((error: unknown) => log('kill failed', { taskId, error: String(error) }));
    } else if (task.pid !== null) this.#endCommand(task, requestedGraceMs ?? graceMs.command);
  }

  endFramework(frameworkId: string): void {
    for (const task of this.#tasks.values()) {
      if (task.frameworkId !== frameworkId) continue;
      task.pending = [];
      if (terminal.has(task.state)) this.#forget(task);
      else this.kill(frameworkId, task.taskId, 1_000);
    }
  }

  acknowledge(frameworkId: string, taskId: string, uuid: string): void {
    const task = this.#tasks.get(taskKey({ frameworkId, taskId }));
    if (task === undefined || task.pending[0]?.['uuid'] !== uuid) return;
    task.pending.shift();
    if (task.pending.length > 0) this.#forward(task);
    else if (terminal.has(task.state)) this.#forget(task);
    else this.#store.save(task);
  }

  /** Resends each task's oldest unacknowledged update, after the master or the framework has reconnected. */
  resend(frameworkId?: string): void {
    for (const task of this.#tasks.values()) if (frameworkId === undefined || task.frameworkId === frameworkId) this.#send(task);
  }

  /** Sends the next update of a task for the first time. */
  #forward(task: StoredTask): void {
    const [status] = task.pending;
    if (status === undefined) return;
    task.statuses.push(status);
    this.#store.save(task);
    this.#send(task);
  }

  #send(task: StoredTask, retryAfterMs: number = retryMs.shortest): void {
    clearTimeout(this.#retries.get(task));
    const [status] = task.pending;
    if (status === undefined) return;
    this.#options.report(task.frameworkId, status, task.state);
    this.#retries.set(task, setTimeout(() => this.#send(task, Math.min(2 * retryAfterMs, retryMs.longest)), retryAfterMs).unref());
  }

  #fail(task: StoredTask, fields: Message): void {
    this.#end(task, task.killed ? 'TASK_KILLED' : 'TASK_FAILED', fields);
  }

  #end(task: StoredTask, state: string, fields: Message): void {
    if (!terminal.has(task.state)) this.#update(task, state, fields);
  }

  #update(task: StoredTask, state: string, fields: Message): void {
    const status: Message = {
      task_id: { value: task.taskId },
      state,
      source: 'SOURCE_EXECUTOR',
      ...fields,
      agent_id: { value: this.#options.agentId() },
      executor_id: { value: task.taskId },
      timestamp: seconds(),
      uuid: randomBytes(16).toString('base64'),
      // Updates that originate from the agent itself carry no container status.
      ...(fields['source'] === 'SOURCE_AGENT' ? {} : { container_status: this.#containerStatus(task, state) }),
    };
    task.state = state;
    task.pending.push(status);
    if (task.pending.length === 1) this.#forward(task);
    else this.#store.save(task);
  }

  #containerStatus(task: StoredTask, state: string): Message {
    const isRunning = state === 'TASK_RUNNING' && task.address !== null;
    const network = isRunning && task.dockerId !== null ? cniNetworkOf(task.info)?.name : undefined;
    return {
      container_id: { value: task.containerId },
      network_infos: [
        {
          ip_addresses: [{ ip_address: isRunning ? task.address : this.#options.ip }],
          ...(network === undefined ? {} : { name: network }),
        },
      ],
      ...(task.pid === null ? {} : { executor_pid: task.pid }),
    };
  }

  #executorFolder(task: StoredTask): string {
    return join(this.#options.workDir, 'executors', task.containerId);
  }

  #forget(task: StoredTask): void {
    clearTimeout(this.#retries.get(task));
    this.#retries.delete(task);
    this.#tasks.delete(taskKey(task));
    this.#store.remove(task);
    rmSync(this.#executorFolder(task), { recursive: true, force: true });
  }
}

const launchFailed = { source: 'SOURCE_AGENT', reason: 'REASON_CONTAINER_LAUNCH_FAILED' } as const;

/** Whether the launch completed, which means that the container's network is set up. */
const isLaunched = ({ state }: StoredTask): boolean => state !== 'TASK_STAGING' && state !== 'TASK_STARTING';

/** Encodes the status update's `data` field: the output of `docker inspect`, in base64. */
const dataOf = (inspected: Inspected): string => Buffer.from(`${JSON.stringify([inspected], null, 4)}\n`).toString('base64');

/** Describes a signal as strsignal(3) does, to match Mesos's messages. */
function describeSignal(number: number): string {
  const descriptions: Readonly<Partial<Record<string, string>>> = {
    SIGTERM: 'Terminated',
    SIGKILL: 'Killed',
    SIGINT: 'Interrupt',
    SIGHUP: 'Hangup',
    SIGSEGV: 'Segmentation fault',
    SIGABRT: 'Aborted',
  };
  const name = Object.entries(constants.signals).find(([, value]) => value === number)?.[0] ?? String(number);
  return descriptions[name] ?? name;
}
