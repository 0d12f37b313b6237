/** Stand-ins for the HTTP endpoints of Mesos agents, and for a master that lists them. All are on loopback. */
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { TestContext } from 'node:test';

/** How an agent treats an anonymous request. `embedded` has no API, and `silent` drops the connection. */
export type AgentKind = 'closed' | 'open' | 'openForWrites' | 'embedded' | 'silent';

export interface FakeAgents {
  /** The master's URL. */
  readonly mesos: string;
  /** By hostname, which is also the agent's id. A test may change them. */
  readonly kinds: Record<string, AgentKind>;
  readonly ports: Readonly<Record<string, number>>;
  /** The master's response to an operator call. */
  readonly response: object;
}

async function listen(t: TestContext, handler: RequestListener): Promise<number> {
  const server = createServer(handler);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

/** @param login `principal:secret`, which the closed agents accept */
export async function startAgents(t: TestContext, kinds: Record<string, AgentKind>, login = ''): Promise<FakeAgents> {
  const ports: Record<string, number> = {};
  for (const name of Object.keys(kinds))
    ports[name] = await listen(t, ({ method, headers }, response) => {
      const kind = kinds[name];
      if (kind === 'silent') return void response.destroy();
      const isGuarded = kind === 'closed' || (kind === 'openForWrites' && method === 'GET');
      const isRefused = isGuarded && headers.authorization !== `Basic ${btoa(login)}`;
      response.writeHead(kind === 'embedded' ? 404 : isRefused ? 401 : 200).end(JSON.stringify({ flags: { containerizers: 'mesos' } }));
    });
  const agents = Object.entries(ports).map(([hostname, port]) => ({
    active: true,
    pid: `slave(1)@127.0.0.1:${port}`,
    agent_info: { id: { value: hostname }, hostname },
  }));
  const response = { type: 'GET_AGENTS', get_agents: { agents }, get_state: { get_agents: { agents } } };
  const master = await listen(t, (_, reply) => reply.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(response)));
  return { mesos: `http://127.0.0.1:${master}`, kinds, ports, response };
}
