/** Requests and failovers with logins, against those with the token. Each side has a local cluster on this machine, and they take turns. */
import { Agent, request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { Client } from '../test/jupyter/features/users/client.ts';
import { deferCleanup } from './cleanup.ts';
import { comparedRow } from './compare.ts';
import { freePort } from './free-port.ts';
import { launch } from './own-cluster.ts';
import { roundsOr, takeTurns } from './rounds.ts';
import type { Row } from './run.ts';
import { docker } from './swarm.ts';
import { untilCellRuns } from './until-cell-runs.ts';

const rounds = roundsOr(8);
const turnMs = 2_000;
const guessers = 16;
/** A cluster does some of its work after a failover, which must not slow the other one. */
const settleMs = 4_000;

interface Side {
  readonly name: string;
  readonly port: number;
  readonly dockerHost: string;
  /** Jupyter's token, or a personal one. */
  readonly token: string;
  /** What a browser sends. With the token, JupyterLab sends both that and Jupyter's cookie. */
  readonly headers: Readonly<Record<string, string>>;
  readonly regent: (command: string, ...args: readonly string[]) => string;
}

export default async function measure(): Promise<readonly Row[]> {
  using cleanup = new DisposableStack();
  const shared = await start(cleanup, false);
  const personal = await start(cleanup, true);
  const [token = [], login = [], guessed = []] = await takeTurns(4 * rounds, [
    () => timeRequests(shared),
    () => timeRequests(personal),
    () => whileGuessing(personal, () => timeRequests(personal)),
  ]);
  const [tokenFailover = [], loginFailover = []] = await takeTurns(rounds, [() => timeFailover(shared), () => timeFailover(personal)]);
  return [
    comparedRow({ what: 'A request', unit: 'µs' }, token, login),
    comparedRow({ what: `A request while ${guessers} clients guess passwords`, unit: 'µs' }, token, guessed),
    comparedRow({ what: 'A killed leader, until a cell runs' }, tokenFailover, loginFailover),
  ];
}

async function start(cleanup: DisposableStack, hasLogins: boolean): Promise<Side> {
  const [name, port] = [`bench${process.pid.toString(36)}${hasLogins ? 'l' : 't'}`, await freePort()];
  const regent: Side['regent'] = (command, ...args) => launch(join(import.meta.dirname, '../regent'), [command, '--name', name, ...args]);
  cleanup.use(deferCleanup(() => regent('down', '--purge', '--quiet')));
  const up = regent('up', '--listen', `127.0.0.1:${port}`, '--json', '--quiet', ...(hasLogins ? ['--logins'] : []));
  const { token, dockerHost } = JSON.parse(up) as { token: string; dockerHost: string };
  const client = new Client(port);
  if (hasLogins) {
    const added = JSON.parse(regent('users', 'add', 'alice', '--role', 'editor', '--json')) as { invitation: { url: string } };
    await client.accept(added.invitation.url);
    return { name, port, dockerHost, regent, token: await client.createToken('bench'), headers: { cookie: client.cookieHeader } };
  }
  await client.get(`api/me?token=${token}`);
  return { name, port, dockerHost, regent, token, headers: { cookie: client.cookieHeader, authorization: `token ${token}` } };
}

/** Resolves to the mean microseconds of Jupyter's cheapest request, in which the login has the largest share. A median would hide the stalls. */
async function timeRequests({ port, headers }: Side): Promise<number> {
  const agent = new Agent({ keepAlive: true });
  const beganMs = performance.now();
  let count = 0;
  for (; performance.now() - beganMs < turnMs; count += 1)
    await new Promise((resolve, reject) =>
      request({ host: '127.0.0.1', port, path: '/api/me', headers, agent }, (response) =>
        response.statusCode === 200 ? resolve(text(response)) : reject(new Error(`status ${response.statusCode}`)),
      )
        .on('error', reject)
        .end(),
    );
  const tookMs = performance.now() - beganMs;
  agent.destroy();
  return (1_000 * tookMs) / count;
}

let guesses = 0;

/** Each guess has a new name, so that no backoff applies and the gateway hashes at its highest rate. */
async function whileGuessing<T>({ port }: Side, work: () => Promise<T>): Promise<T> {
  let isOver = false;
  const guess = async (): Promise<void> => {
    while (!isOver) await new Client(port).logIn(`user${guesses++}`, 'a guess');
  };
  const guessing = Promise.all(Array.from({ length: guessers }, guess));
  const result = await work().finally(() => (isOver = true));
  await guessing;
  return result;
}

async function timeFailover({ name, port, token, dockerHost, regent }: Side): Promise<number> {
  await pause(settleMs);
  const { containers } = JSON.parse(regent('status', '--json')) as { containers: readonly { name: string; containerId: string }[] };
  const leader = containers.find((each) => each.name === `${name}-0`)?.containerId ?? '';
  const tookMs = await untilCellRuns(`http://127.0.0.1:${port}`, token, () => void docker(dockerHost, 'kill', leader));
  // Waits until the cluster is healthy again.
  regent('up', '--json', '--quiet');
  return tookMs;
}
