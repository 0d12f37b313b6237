/** Runs the fencing statechart on one host, and tells its client how much space is free. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { createActor } from 'xstate';
import { composeFencing, keeperReportOf } from '../../composition.ts';
import { watchedBy, type Answer, type KeeperReport, type Member } from '../../domain/storage/fencing.ts';
import { keeperPort } from '../../domain/storage/ports.ts';
import type { Admission, Fence, Round, StorageHost } from '../../ports/storage-host.ts';
import { attempt } from '../../util/attempt.ts';
import { replaceFile, tryRead } from '../../util/files.ts';
import type { Space } from '../storage.ts';
import { askCluster, askProgram } from './commands.ts';
import { measureStore } from './health.ts';
import { daemonName, replicasOf, spaceFile, type CephHost, type CephMember, type ServiceKind } from './host.ts';

/** Less than `storageRoundMs`. */
const answerTimeoutMs = 400;
/** The kernel answers for a stalled keeper only until this many connections wait. */
const backlog = 4_096;
const admitted: Readonly<Record<Admission, readonly ServiceKind[]>> = {
  all: ['client', 'mds', 'osd', 'mon'],
  replica: ['mds', 'osd', 'mon'],
  none: [],
};

type Report = KeeperReport & { readonly space: Space | null };

const memberOf = (member: CephMember): CephMember & Member => ({ ...member, hasReplica: member.replica !== null });
const isRefused = (error: unknown): boolean => ['ENOENT', 'ECONNREFUSED'].includes((error as NodeJS.ErrnoException).code ?? '');

/** The peer's kernel accepts or refuses a connection even if its programs are starved. */
function askKeeper({ address }: CephMember, signal: AbortSignal): Promise<Report | Exclude<Answer, KeeperReport>> {
  return new Promise((resolve) => {
    let isAlive = false;
    let text = '';
    connect({ host: address, port: keeperPort, signal })
      .setEncoding('utf8')
      .on('connect', () => (isAlive = true))
      .on('error', (error) => (isAlive ||= isRefused(error)))
      .on('data', (chunk: string) => (text += chunk))
      .on('close', () => resolve(attempt(() => JSON.parse(text) as Report) ?? (isAlive ? 'alive' : 'silent')));
  });
}

async function readClient(host: CephHost, signal: AbortSignal): Promise<Round['client']> {
  try {
    const status = await askProgram<{ addr_str: string; blocklisted: boolean }>(host, 'client', { prefix: 'status' }, signal);
    // A client learns its address when it first reaches a monitor.
    return /^[1-9]/.test(status?.addr_str ?? '') && status !== null
      ? { address: status.addr_str, isEvicted: status.blocklisted }
      : 'unknown';
  } catch (error) {
    return isRefused(error) ? null : 'unknown';
  }
}

/** The metadata server fails last, so that its successor does not wait for the clients. */
async function fence(host: CephHost, { hosts, clients }: Fence): Promise<void> {
  const replicas = replicasOf(host).filter(({ name }) => hosts.includes(name));
  await askCluster(host, [
    ...replicas.map(({ replica }) => ({ prefix: 'osd down', ids: [String(replica)] })),
    ...clients.map((addr) => ({ prefix: 'osd blocklist', blocklistop: 'add', addr })),
    ...replicas.map((member) => ({ prefix: 'mds fail', role_or_gid: daemonName(member), yes_i_really_mean_it: true })),
  ]);
}

function kill({ folders }: CephHost, kind: ServiceKind): void {
  const pid = Number(tryRead(join(folders.run, `${kind}.pid`)));
  // The id may have been reused.
  if (tryRead(`/proc/${pid}/cmdline`)?.includes(folders.config) === true) attempt(() => process.kill(pid, 'SIGKILL'));
}

function admit(host: CephHost, admission: Admission): void {
  for (const kind of admitted.all) {
    const held = join(host.folders.run, `${kind}.held`);
    if (admitted[admission].includes(kind)) rmSync(held, { force: true });
    else {
      writeFileSync(held, '');
      kill(host, kind);
    }
  }
}

/** @param findServingHost resolves to the name of the host that runs Jupyter */
export function runKeeper(host: CephHost, findServingHost: StorageHost['findServingHost'], log: (line: string) => void): void {
  const [self, members] = [memberOf(host.self), host.members.map(memberOf)];
  let ownSpace: Space | null = null;
  mkdirSync(host.folders.run, { recursive: true, mode: 0o700 });

  async function survey(): Promise<Round> {
    const signal = AbortSignal.timeout(answerTimeoutMs);
    const [answers, client, measured] = await Promise.all([
      Promise.all(watchedBy(self, members).map(async (peer) => [peer.name, await askKeeper(peer, signal)] as const)),
      readClient(host, signal),
      measureStore(host, signal).catch(() => null),
    ]);
    ownSpace = measured;
    // The fullest store decides when writes fail.
    const spaces = [ownSpace, ...answers.map(([, answer]) => (typeof answer === 'string' ? null : answer.space))];
    const [least] = spaces.filter((space) => space !== null).sort((one, other) => one.freeBytes - other.freeBytes);
    const text = least && `${least.totalBytes} ${least.freeBytes}`;
    if (text !== undefined && text !== tryRead(spaceFile(host))) replaceFile(spaceFile(host), text);
    return { answers: Object.fromEntries(answers), client };
  }

  const port: StorageHost = {
    survey,
    findServingHost,
    fence: (due) => fence(host, due),
    admit: (admission) => admit(host, admission),
    remount: () => kill(host, 'client'),
  };
  const keeper = createActor(composeFencing(port), { input: { self, members } });
  keeper.on('decision', ({ sentence }) => log(sentence));
  keeper.start();
  createServer((socket) => {
    const own = keeperReportOf(keeper.getSnapshot());
    const report: Report | null = own && { ...own, space: ownSpace };
    socket.on('error', () => undefined).end(JSON.stringify(report), () => socket.destroy());
  }).listen(keeperPort, self.address, backlog);
}
