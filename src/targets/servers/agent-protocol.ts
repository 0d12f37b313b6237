/** Calls from the workstation to a host's agent: one JSON document per line, so that no secret appears in a command line. */
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { encodeError, type ErrorBody } from '../../api/errors.ts';
import { RegentError } from '../../domain/errors.ts';
import type { Agent } from './host/deployer.ts';
import type { Call } from './server.ts';

interface Request {
  readonly id: number;
  readonly operation: keyof Agent;
  readonly input: readonly unknown[];
}

type Response = { readonly id: number; readonly result?: unknown } & Partial<ErrorBody>;

/** readline also splits at these two, which JSON leaves unescaped. */
const toLine = (message: Request | Response): string =>
  `${JSON.stringify(message).replaceAll('\u2028', '\\u2028').replaceAll('\u2029', '\\u2029')}\n`;

/** Resolves when the workstation disconnects. */
export async function serveAgent(agent: Agent, requests: Readable, responses: Writable): Promise<void> {
  for await (const line of createInterface({ input: requests })) {
    const { id, operation, input } = JSON.parse(line) as Request;
    void Promise.try((): unknown => Reflect.apply(agent[operation], agent, input))
      .then((result) => ({ result }), encodeError)
      .then((outcome) => responses.write(toLine({ id, ...outcome })));
  }
}

/** @param ended resolves to the error for all calls once the agent has exited */
export function agentClient(label: string, responses: Readable, requests: Writable, ended: Promise<Error>): Call {
  const pending = new Map<number, (response: Response) => void>();
  let lastId = 0;
  createInterface({ input: responses }).on('line', (line) => {
    try {
      const response = JSON.parse(line) as Response;
      pending.get(response.id)?.(response);
    } catch {
      // The output of a login script, or a line that a lost connection cut short.
    }
  });
  return async (operation, ...input) => {
    const id = (lastId += 1);
    const answered = new Promise<Response>((resolve) => pending.set(id, resolve));
    requests.write(toLine({ id, operation, input }));
    const response = await Promise.race([answered, ended]).finally(() => pending.delete(id));
    if (response instanceof Error) throw response;
    if (response.error === undefined) return response.result as never;
    const { code, message, next = 'Fix the cause, then repeat the command to resume.' } = response.error;
    throw new RegentError(code as `REGENT_${string}`, `${label}: ${message}`, { next });
  };
}
