/**
 * The containers and their etcd as one node. It assumes the worst: no watchdog ever kills a Jupyter, and a dead container's address goes
 * at once to the serving Jupyter of another cluster.
 */
import { enqueueActions, setup } from 'xstate';
import type { LeaseProof } from '../../domain/jupyter/lease-proof.ts';
import { speech } from '../engine/node.ts';
import { enact, type MessageOf, type Outcome } from './messages.ts';
import { servingSteps, stepMs } from './rules.ts';

export const containersId = 'containers';
const otherCluster = 'another cluster';

export interface ContainersContext {
  /** The value of the serving lease's key. */
  readonly holder: string | null;
  /** For each running Jupyter, the number of time steps until its lease expires. */
  readonly running: Readonly<Record<string, number>>;
  readonly startedLast: string;
  readonly dead: string | null;
}

export type ContainersEvent =
  | MessageOf<'prove' | 'giveLease' | 'startJupyter' | 'stopJupyter'>
  | { readonly type: 'lease.read' | 'container.dies'; readonly container: string }
  | { readonly type: 'time.passes' };

/** The container whose Jupyter accepts connections at this address. */
export function listenerAt({ running, dead }: ContainersContext, address: string): string | null {
  if (address === dead) return otherCluster;
  return address in running ? address : null;
}

export function proofAt(context: ContainersContext, address: string): LeaseProof | null {
  const container = listenerAt(context, address);
  const steps = container === otherCluster ? servingSteps : (context.running[address] ?? 0);
  return container === null || steps === 0 ? null : { container, remainingMs: steps * stepMs };
}

function outcomeOf(context: ContainersContext, event: ContainersEvent): Outcome<ContainersContext> {
  const { running } = context;
  const without = (container: string) => Object.fromEntries(Object.entries(running).filter(([name]) => name !== container));
  switch (event.type) {
    case 'prove':
      return { context: {}, messages: [{ type: 'proof', from: containersId, to: event.from, proof: proofAt(context, event.address) }] };
    case 'giveLease':
      return { context: { holder: event.holder } };
    case 'startJupyter':
      return { context: { running: { ...running, [event.container]: 0 }, startedLast: event.container } };
    case 'stopJupyter':
      return { context: { running: without(event.container) } };
    case 'lease.read':
      return { context: { running: { ...running, [event.container]: servingSteps } } };
    case 'container.dies':
      return {
        context: { running: without(event.container), dead: event.container },
        sentences: [`${event.container} dies, and ${otherCluster} gets its address.`],
      };
    case 'time.passes':
      return { context: { running: Object.fromEntries(Object.entries(running).map(([name, left]) => [name, Math.max(0, left - 1)])) } };
  }
}

export const containersMachine = setup({
  types: { context: {} as ContainersContext, events: {} as ContainersEvent },
  actions: {
    ...speech,
    take: enqueueActions(({ context, event, enqueue }) => enact(enqueue, outcomeOf(context, event))),
  },
}).createMachine({
  id: containersId,
  context: { holder: 'a', running: { a: servingSteps }, startedLast: 'a', dead: null },
  initial: 'up',
  states: { up: { on: { '*': { actions: 'take' } } } },
});
