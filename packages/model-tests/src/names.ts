/** The names of states and actions that options can refer to. */
import type { AnyStateMachine } from 'xstate';
import { nodesOf, transitionsOf } from './transitions.ts';

/** Paths from the root, in the form of `leavesOf`. */
export function leafNamesOf(machine: AnyStateMachine): readonly string[] {
  return nodesOf(machine).flatMap(({ path, states }) => (Object.keys(states).length === 0 ? [path.join('.')] : []));
}

interface BuiltInAction {
  readonly type: string;
  readonly src?: unknown;
}

const isBuiltIn = (action: unknown): action is BuiltInAction => typeof action === 'function' && 'resolve' in action;
const isMachine = (logic: unknown): logic is AnyStateMachine => typeof (logic as Partial<AnyStateMachine> | null)?.provide === 'function';

/** The custom actions of a machine and its child machines. `null` if `enqueueActions` may call others, which only a run reveals. */
export function actionNamesOf(root: AnyStateMachine): readonly string[] | null {
  const names = new Set<string>();
  const machines = new Set([root]);
  for (const machine of machines) {
    const nodes = nodesOf(machine);
    const { actions, actors } = machine.implementations;
    const referenced: readonly unknown[] = nodes.flatMap((node) => [
      ...node.entry,
      ...node.exit,
      ...node.initial.actions,
      ...transitionsOf(node).flatMap((transition) => transition.actions),
    ]);
    const builtIn = [...referenced, ...Object.values(actions)].filter(isBuiltIn);
    if (builtIn.some(({ type }) => type === 'xstate.enqueueActions')) return null;
    for (const action of [...Object.keys(actions), ...referenced]) if (action && !isBuiltIn(action)) names.add(nameOf(action));
    const invoked = nodes.flatMap(({ config }) => [config.invoke ?? []].flat());
    for (const logic of [...Object.values(actors), ...[...invoked, ...builtIn].map(({ src }) => src)])
      if (isMachine(logic)) machines.add(logic);
  }
  return [...names];
}

/** The name under which XState executes an action. */
function nameOf(action: unknown): string {
  if (typeof action === 'function') return action.name || '(anonymous)';
  return typeof action === 'string' ? action : (action as { readonly type: string }).type;
}
