import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { UsageError } from '../../domain/errors.ts';
import { builtPage } from '../../inspector/built-page.ts';
import { startAlone } from '#inspector/alone.ts';
import type { Feed } from '#inspector/feed.ts';
import { openRecording, UnreadableRecording } from '#inspector/recording.ts';
import { createNameConverter } from '../../inspector/former-names.ts';
import { findRecordedIncident, requireIncidentId } from '../../operations/find-incident.ts';
import { readInspectorUrl } from '../../operations/inspector-url.ts';
import { relayInspector } from '../../operations/inspector-relay.ts';
import { findCluster } from '../../modes/find-target.ts';
import { printResult, type Output } from '../../util/output.ts';
import type { Options } from '../../config/options.ts';
import { untilInterrupted } from '../../util/interrupted.ts';
import { recordingStartIn } from '../report/incident.ts';
import { provideNeeds } from '../../host/needs/needs.ts';

type InspectOptions = Options & {
  readonly open?: boolean;
  readonly control?: boolean;
  readonly programs?: boolean;
  readonly watch?: string;
  readonly incident?: string;
};

/** Prints the URL of a cluster's inspector. For a recording or other programs, it runs a standalone inspector until interrupted. */
export async function inspect(options: InspectOptions, output: Output, [file]: readonly string[]): Promise<number> {
  const { watch, incident } = options;
  if (watch !== undefined && !/^wss?:\/\/[^\s]+$/.test(watch))
    throw new UsageError(`--watch: "${watch}" is not allowed`, { next: 'Use a WebSocket URL, such as ws://127.0.0.1:8888.' });
  const isStandalone = file !== undefined || watch !== undefined || options.programs === true;
  if (incident !== undefined) {
    requireIncidentId(incident);
    if (isStandalone || options.control === true)
      throw new UsageError('--incident cannot be combined with a file, --control, --programs or --watch', { next: 'Omit one of them.' });
  }
  const opened = options.open === true;
  if (!isStandalone) {
    const cluster = await findCluster(options, { allowsStandby: true });
    const query = incident === undefined ? '' : `&recording=${await findRecordedIncident(cluster, incident)}`;
    const served = `${await readInspectorUrl(cluster, options.control === true ? 'control' : 'inspector')}${query}`;
    const isRelayed = (await cluster.api.status()).host !== undefined;
    const url = isRelayed ? await relayInspector(cluster.api, served) : served;
    const { hostname, host, port } = new URL(url);
    if (!isRelayed && 'endpoints' in cluster.api.address && hostname.startsWith('127.'))
      output.err(`regent: the inspector listens on the daemon's loopback address; reach it with: ssh -L ${port}:${host} HOST\n`);
    printResult(output, { url }, url);
    if (opened) openBrowser(url);
    if (isRelayed) await serveUntilInterrupted(output);
    return 0;
  }
  await provideNeeds({ page: true }, output);
  const server = await startAlone({
    token: randomBytes(24).toString('hex'),
    ...builtPage(),
    ...(file !== undefined && { recording: await recordingIn(file, output) }),
  });
  if (watch !== undefined) server.watch(watch);
  const { url, programUrl, statelyUrl } = server;
  const usage = `XState 5 programs connect with createWebSocketInspector({ url: '${programUrl}' })`;
  printResult(output, { url, programUrl, statelyUrl }, file === undefined ? `${url}\n${usage}` : url);
  if (opened) openBrowser(url);
  await serveUntilInterrupted(output);
  await server.close();
  return 0;
}

function serveUntilInterrupted(output: Output): Promise<void> {
  if (!output.quiet && !output.json) output.err('Press Ctrl-C to stop.\n');
  return untilInterrupted();
}

async function recordingIn(file: string, output: Output): Promise<Feed> {
  return openRecording(file, (message) => output.err(`${message}\n`), await recordingStartIn(file), createNameConverter()).catch(
    (error: unknown) => {
      throw error instanceof UnreadableRecording ? new UsageError(error.message, { next: error.next }) : error;
    },
  );
}

function openBrowser(url: string): void {
  const child = spawn('xdg-open', [url], { stdio: 'ignore', detached: true });
  // Without a desktop there is no xdg-open, but the URL has been printed.
  child.on('error', () => {});
  child.unref();
}
