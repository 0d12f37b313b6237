import type { MesosAccess } from './access.ts';
import { callOperator } from './operator.ts';

export interface MesosAgent {
  readonly hostname: string;
  readonly address: string;
  readonly port: number;
}

/** The active agents, according to the leading master. */
export async function agentsOf(access: MesosAccess): Promise<readonly MesosAgent[]> {
  const { agents = [] } = (await callOperator(access, { type: 'GET_AGENTS' }))['get_agents'] as {
    agents?: readonly { active: boolean; pid?: string; agent_info: { hostname: string } }[];
  };
  // A libprocess pid looks like `slave(1)@10.50.0.11:5051`.
  return agents
    .filter(({ active }) => active)
    .map(({ pid = '', agent_info }) => {
      const [, address = '', port = ''] = /@(.*):(\d+)$/.exec(pid) ?? [];
      return { hostname: agent_info.hostname, address, port: Number(port) };
    });
}
