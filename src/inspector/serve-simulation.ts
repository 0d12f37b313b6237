import { randomBytes } from 'node:crypto';
import { startInspector } from '#inspector/server.ts';
import { MachineError } from '../domain/errors.ts';
import { commandName } from '../util/installation.ts';
import { builtPage } from './built-page.ts';

type Simulation = Pick<Parameters<typeof startInspector>[0], 'feed' | 'clock' | 'redactor' | 'demo' | 'port'>;

/** Serves the inspector of a demo or a lab on the loopback address. */
export function serveSimulation(command: 'demo' | 'lab', simulation: Simulation): ReturnType<typeof startInspector> {
  const access = { host: '127.0.0.1', token: randomBytes(16).toString('hex') };
  return startInspector({ ...simulation, ...access, ...builtPage(), printer: `${commandName} ${command}` }).catch((cause: unknown) => {
    const next = 'Choose another port with --port, or 0 for any free port.';
    throw new MachineError(`cannot listen on 127.0.0.1:${simulation.port}`, { cause, next });
  });
}
