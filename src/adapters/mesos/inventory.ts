import type { MesosInventory } from '../../domain/leaked-endpoints.ts';
import type { MesosAccess } from './access.ts';
import { callOperator } from './operator.ts';

type Tasks = readonly { readonly task_id: { readonly value: string } }[];

interface State {
  readonly get_agents?: { readonly agents?: readonly { readonly active: boolean; readonly agent_info: { readonly hostname: string } }[] };
  readonly get_tasks?: { readonly tasks?: Tasks; readonly pending_tasks?: Tasks; readonly unreachable_tasks?: Tasks };
}

/** Agents and tasks come from one response, so they are consistent with each other. */
export async function readInventory(access: MesosAccess): Promise<MesosInventory> {
  const state = (await callOperator(access, { type: 'GET_STATE' }))['get_state'] as State;
  const { tasks = [], pending_tasks: pending = [], unreachable_tasks: unreachable = [] } = state.get_tasks ?? {};
  return {
    activeAgents: (state.get_agents?.agents ?? []).flatMap(({ active, agent_info }) => (active ? agent_info.hostname : [])),
    taskIds: [...tasks, ...pending, ...unreachable].map(({ task_id }) => task_id.value),
  };
}
