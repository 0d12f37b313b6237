import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { createClusterStore } from '../../adapters/store/cluster-store.ts';
import { RegentError, UsageError } from '../../domain/errors.ts';
import { builtPage } from '../../inspector/built-page.ts';
import { startAlone } from '#inspector/alone.ts';
import type { Feed } from '#inspector/feed.ts';
import { openRecording, UnreadableRecording } from '#inspector/recording.ts';
import { keyPath, readCluster, socketPath } from '../cluster-files.ts';
import { patientMs, readStatus } from '../daemon-client.ts';
import type { Output } from '../output.ts';
import { hint } from '../../domain/hint.ts';

/** The address of a cluster's inspector; or, until interrupted, one of its own for a recording or for other programs. */
export async function inspect(file: string | undefined, options: Readonly<Record<string, unknown>>, output: Output): Promise<number> {
  const watch = typeof options['watch'] === 'string' ? options['watch'] : undefined;
  if (watch !== undefined && !/^wss?:\/\/[^\s]+$/.test(watch))
    throw new UsageError(`--watch: "${watch}" is not allowed`, { next: 'Use a WebSocket URL, such as ws://127.0.0.1:8888.' });
  const isAlone = file !== undefined || watch !== undefined || options['programs'] === true;
  const opened = options['open'] === true;
  if (!isAlone) {
    const url = await inspectorUrl(String(options['name']), options['control'] === true ? 'control' : 'look');
    output.out(output.json ? `${JSON.stringify({ url })}\n` : `${url}\n`);
    if (opened) openBrowser(url);
    return 0;
  }
  const server = await startAlone({
    token: randomBytes(24).toString('hex'),
    ...builtPage(),
    ...(file !== undefined && { recording: await recordingIn(file, output) }),
  });
  if (watch !== undefined) server.watch(watch);
  const { url, programUrl, statelyUrl } = server;
  if (output.json) output.out(`${JSON.stringify({ url, programUrl, statelyUrl })}\n`);
  else
    output.out(
      file === undefined ? `${url}\nXState 5 programs connect with createWebSocketInspector({ url: '${programUrl}' })\n` : `${url}\n`,
    );
  if (!output.quiet && !output.json) output.err('Press Ctrl-C to stop.\n');
  if (opened) openBrowser(url);
  await new Promise<void>((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => resolve());
  });
  await server.close();
  return 0;
}

function recordingIn(file: string, output: Output): Promise<Feed> {
  return openRecording(file, (says) => output.err(`${says}\n`)).catch((error: unknown) => {
    throw error instanceof UnreadableRecording ? new UsageError(error.message, { next: error.next }) : error;
  });
}

/** The inspector's address with its token, for looking or for acting: an account that may read the cluster's key may see both. */
export async function inspectorUrl(name: string, purpose: 'look' | 'control' = 'look'): Promise<string> {
  const { rig, settings } = readCluster(name);
  if (purpose === 'control' && settings['allow-control'] !== 'true')
    throw new UsageError(`--control: the cluster ${name} was started without --allow-control`, {
      next: `Run ${hint('down', name)} and ${hint('up --allow-control', name)}, or omit --control.`,
    });
  const status = await readStatus(socketPath(name), patientMs);
  if (status === null)
    throw new RegentError('REGENT_NO_DAEMON', `the daemon of ${name} is not responding`, {
      next: `Run ${hint('up', name)} to start it, or check ${hint('logs daemon', name)}.`,
    });
  if (status.inspector === null)
    throw new RegentError('REGENT_NO_INSPECTOR', `the inspector of ${name} is not running`, {
      next: `Check ${hint('logs daemon', name)}, or run ${hint('down', name)} and ${hint('up --inspect 127.0.0.1:0', name)}.`,
    });
  const store = createClusterStore({ endpoints: rig.infraEtcd, clusterName: name, keyFile: keyPath(name), readOnly: true });
  try {
    const token = await store.secret(purpose === 'look' ? 'inspector-token' : 'control-token', () =>
      Promise.reject(new RegentError('REGENT_NOT_UP', 'the inspector has no token yet', { next: 'Run `./regent up`.' })),
    );
    return `${status.inspector}?token=${token}`;
  } finally {
    await store.close();
  }
}

function openBrowser(url: string): void {
  const child = spawn('xdg-open', [url], { stdio: 'ignore', detached: true });
  // No desktop: the address is printed anyway.
  child.on('error', () => {});
  child.unref();
}
