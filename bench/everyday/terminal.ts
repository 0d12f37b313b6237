/** Times a terminal as the page uses it. */
import { on, once } from 'node:events';
import type { WebSocket } from 'ws';
import type { Workload } from '../compare.ts';
import { roundsOr } from '../rounds.ts';
import { elapsedMs } from './jobs.ts';
import type { Server } from './workloads.ts';

export const terminalOf = ({ commands, lines }: Readonly<Record<'commands' | 'lines', number>>): Workload<Server> => ({
  subjects: {
    terminal: { what: 'Open a terminal and run a command' },
    commands: { what: `Run ${commands} commands in a terminal` },
    lines: { what: `Print ${lines} lines in a terminal` },
  },
  rounds: roundsOr(6),
  prepare: ({ client }) =>
    Promise.resolve(async () => {
      const startMs = performance.now();
      const { name } = JSON.parse(String(await client.request('POST', '/api/terminals', {}))) as { name: string };
      const socket = client.terminalSocket(name);
      await once(socket, 'open');
      await run(socket, 'true');
      const terminal = performance.now() - startMs;
      const commandsMs = await elapsedMs(async () => {
        for (let k = 0; k < commands; k += 1) await run(socket, 'ls / >/dev/null');
      });
      const linesMs = await elapsedMs(() => run(socket, `seq ${lines}`));
      socket.close();
      await client.request('DELETE', `/api/terminals/${name}`);
      return { terminal, commands: commandsMs, lines: linesMs };
    }),
});

/** Types a command, and waits until it has ended. The marker differs from its own echo. */
async function run(socket: WebSocket, command: string): Promise<void> {
  socket.send(JSON.stringify(['stdin', `${command} && echo end-$((6 * 7))\r`]));
  let tail = '';
  for await (const [data] of on(socket, 'message', { close: ['close'], signal: AbortSignal.timeout(60_000) })) {
    const [kind, output] = JSON.parse(String(data)) as [string, string];
    if (kind === 'stdout') tail = tail.slice(-10) + output;
    if (tail.includes('end-42')) return;
  }
  throw new Error('the terminal closed its WebSocket');
}
