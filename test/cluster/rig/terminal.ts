import { once } from 'node:events';
import type { JupyterClient } from '../../servers/hosts/site/jupyter-client.ts';
import { until } from '../../support/deadline.ts';

/** Opens a terminal, types a line into it, and disconnects as a closed browser does. Resolves to the terminal's name. */
export async function typeInTerminal(jupyter: JupyterClient, line: string): Promise<string> {
  const { name } = JSON.parse(String(await jupyter.request('POST', '/api/terminals', {}))) as { name: string };
  const socket = jupyter.terminalSocket(name);
  let screen = '';
  socket.on('message', (data: Buffer) => (screen += data.toString()));
  try {
    await once(socket, 'open');
    socket.send(JSON.stringify(['stdin', `echo started-$((6 * 7)); ${line}\r`]));
    await until('the shell runs the line', () => screen.includes('started-42'), 60_000, 50);
  } finally {
    socket.terminate();
  }
  return name;
}
