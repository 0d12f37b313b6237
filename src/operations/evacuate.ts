/** Runs the daemon's `evacuation` statechart for every container, before an upgrade stops the cluster. */
import { createActor, fromPromise, setup, toPromise } from 'xstate';
import { kernelCommands } from '../adapters/ssh/kernels.ts';
import { lastLine } from '../adapters/ssh/output.ts';
import { RegentError } from '../domain/errors.ts';
import type { EventCode, RegentEvent } from '../domain/events/catalog.ts';
import { awaitedWork, maxKernelWaitMs, type KernelWait } from '../domain/jupyter/kernels.ts';
import type { ReachableNode } from '../domain/mesos/observations.ts';
import type { Survey } from '../machines/changes/local-change.machine.ts';
import { awaitedMibOf, evacuationMachine } from '../machines/kernels/evacuation.machine.ts';
import type { EvacuationToCluster } from '../machines/shared/events.ts';
import { limits } from '../machines/shared/limits.ts';
import type { Reported } from '../machines/shared/report.ts';
import type { NodeShell } from '../ports/node-shell.ts';
import type { Output } from '../util/output.ts';
import type { CommandResult } from '../util/process.ts';
import { countdownOf, type Countdown } from './deadline.ts';
import { printOutcome, waitReporter, type KernelWaitRequest } from './kernel-wait.ts';

export interface Supervisor extends Pick<NodeShell, 'listKernels' | 'saveKernels'> {
  /** Only names the container in messages. */
  readonly node: ReachableNode;
}

/** @param run runs a command in root's Bash in the container */
export function supervisorOver(
  name: string,
  run: (command: string, timeoutMs: number) => Promise<Pick<CommandResult, 'exitCode' | 'stdout' | 'stderr'>>,
): Supervisor {
  const commands = (timeoutMs: number): ReturnType<typeof kernelCommands> =>
    kernelCommands({
      async run(_, operation, command) {
        const { exitCode, stdout, stderr } = await run(command, timeoutMs);
        if (exitCode === 0) return stdout;
        throw new RegentError('REGENT_NODE_FAILED', `${operation} in ${name} failed (${exitCode}): ${lastLine(stderr)}`);
      },
    });
  return {
    node: { taskId: name, address: '' },
    listKernels: commands(limits.kernelPollMs).listKernels,
    saveKernels: (node, deadline, signal) =>
      commands(Math.min(deadline.withinMs + deadline.extraMs + limits.kernelPollMs, maxKernelWaitMs)).saveKernels(node, deadline, signal),
  };
}

export interface ClusterEvacuation {
  /** Waits for the work in each container, and saves its variables. */
  evacuate(): Promise<void>;
  findWork(): Promise<Survey>;
  /** Saves the variables in each container, but gives up where it would have to wait. */
  saveVariables(): Promise<Survey>;
  /** Prints what the last `saveVariables` has kept and lost. That is final only once the cluster stops. */
  reportOutcome(): void;
}

interface Listener {
  onEvent(event: RegentEvent): void;
  onWait(wait: KernelWait): void;
}

const saveCodes: readonly EventCode[] = ['kernel.saved', 'kernel.variables_lost'];

/** The timeout begins with the first step, and bounds all waits together. */
export function clusterEvacuation(
  findSupervisors: () => Promise<readonly Supervisor[]>,
  { kernelWaitMs }: KernelWaitRequest,
  output: Output,
): ClusterEvacuation {
  let countdown: Countdown | undefined;
  let saves: RegentEvent[] = [];
  const printed = new Set<string>();
  const reportWait = waitReporter(output);
  const leftMs = (): number | null =>
    kernelWaitMs === undefined ? null : Math.max(0, Math.ceil((countdown ??= countdownOf(kernelWaitMs)).timeoutMs));

  const listener: Listener = {
    onEvent(event) {
      if (saveCodes.includes(event.code)) return void saves.push(event);
      if (!printed.has(event.sentence)) printOutcome(event, output);
      printed.add(event.sentence);
    },
    onWait: (wait) =>
      reportWait({ containers: [], kernelWait: { ...wait, ...(kernelWaitMs !== undefined && { timeoutMs: kernelWaitMs }) } }),
  };

  async function evacuateAll(mayWait: boolean): Promise<Survey> {
    const supervisors = await findSupervisors();
    const timeoutMs = leftMs();
    saves = [];
    const results = await Promise.all(supervisors.map((each) => runEvacuation(each, timeoutMs, !mayWait && timeoutMs !== 0, listener)));
    return { hasWork: results.includes('abandoned') };
  }

  return {
    evacuate: async () => {
      await evacuateAll(true);
    },
    saveVariables: () => evacuateAll(false),
    reportOutcome: () => saves.forEach((event) => printOutcome(event, output)),

    async findWork() {
      const signal = AbortSignal.timeout(limits.kernelPollMs);
      // The next evacuation decides about a container that does not answer.
      const lists = await Promise.all((await findSupervisors()).map((each) => each.listKernels(each.node, signal).catch(() => [])));
      return { hasWork: leftMs() !== 0 && awaitedWork(lists.flat()).length > 0 };
    },
  };
}

async function runEvacuation(
  supervisor: Supervisor,
  timeoutMs: number | null,
  abandonsWait: boolean,
  listener: Listener,
): Promise<'done' | 'abandoned'> {
  const evacuation = evacuationMachine.provide({
    actors: {
      listKernels: fromPromise(({ input, signal }) => supervisor.listKernels(input.node, signal)),
      saveKernels: fromPromise(({ input, signal }) => supervisor.saveKernels(input.node, input.deadline, signal)),
    },
  });
  // This stands in for the cluster statechart, to which the evacuation reports.
  const parent = setup({
    types: { events: {} as Reported | EvacuationToCluster, children: {} as { evacuation: 'evacuation' } },
    actors: { evacuation },
  }).createMachine({
    initial: 'evacuating',
    on: { decision: { actions: ({ event }) => listener.onEvent(event) } },
    states: {
      evacuating: {
        invoke: { id: 'evacuation', src: 'evacuation', input: { ...supervisor.node, timeoutMs }, onDone: 'done' },
        on: {
          'kernels.awaited': [
            // A slow save sends this event too.
            { guard: (): boolean => abandonsWait && !progress().isSaving, target: 'abandoned' },
            {
              actions: ({ event: { kernels } }): void =>
                listener.onWait({ taskId: supervisor.node.taskId, cause: 'rollout', kernels, ...progress() }),
            },
          ],
        },
      },
      done: { type: 'final' },
      abandoned: { type: 'final' },
    },
  });
  const actor = createActor(parent);

  function progress(): Pick<KernelWait, 'isSaving' | 'missingMib'> {
    const snapshot = actor.getSnapshot().children.evacuation?.getSnapshot();
    const missingMib = snapshot === undefined ? null : awaitedMibOf(snapshot.context);
    return { isSaving: snapshot?.hasTag('saving') === true, ...(missingMib !== null && { missingMib }) };
  }

  await toPromise(actor.start());
  return actor.getSnapshot().matches('done') ? 'done' : 'abandoned';
}
