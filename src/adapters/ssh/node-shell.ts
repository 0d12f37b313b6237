/** The daemon's hands inside containers: each task one script over a connection that is open already. */
import { createHash, createHmac } from 'node:crypto';
import { dirname } from 'node:path';
import { request } from 'undici';
import { RegentError, wordsOf } from '../../domain/errors.ts';
import { jupyterPort } from '../../domain/exposure.ts';
import { lastWords, type Death } from '../../domain/last-words.ts';
import { clientUrlOf } from '../../domain/membership.ts';
import { Queues } from '../../domain/queues.ts';
import type { Node, NodeEvent, NodeShell } from '../../ports/node-shell.ts';
import { rootAccount, type EtcdAuthority } from '../etcd/authority.ts';
import { hasEnded } from '../listener.ts';
import { etcdFiles, etcdMemberCommands, rebuildingLock } from './etcd-member.ts';
import { etcdWaits, parseEtcdWaits } from './etcd-waits.ts';
import { connect, type SshConnection } from './connection.ts';
import { createTrust, readKeys, revocationFile, trustFiles, type Given, type TrustFile, type TrustOptions } from './trust.ts';

export interface NodeShellOptions extends TrustOptions {
  readonly etcdAuthority: Pick<EtcdAuthority, 'certificate' | 'issueMember'>;
  /** Token of Jupyter's REST API and pages. */
  readonly jupyterToken: string;
  /** The same everywhere, so that a browser's session outlives a failover. */
  readonly cookieSecret: string;
  /** With it snapshots of etcd are authenticated: they lie where users of notebooks may put others in their place. */
  readonly snapshotKey: string;
  /** Origins beside Jupyter's own whose pages may use it; none where absent. */
  readonly allowedOrigins?: readonly string[];
  /** Whether containers that may not serve keep a Jupyter ready. */
  readonly standby: 'warm' | 'cold';
  readonly port?: number;
}

/** What a container was given last. */
interface Installed {
  readonly given: Given;
  /** Its public keys, as `readKeys` wrote them. */
  readonly keys: string;
  /** SHA-256 of each file, by its path. */
  readonly digests: ReadonlyMap<string, string>;
}

const connectEveryMs = 40;
const askJupyterEveryMs = 25;
const startAgainMs = 1_000;
/** A Jupyter that is there answers within milliseconds; one that is being built does not yet. */
const jupyterAnswersMs = 500;
/** A process that was killed is taken apart within some tens of milliseconds, and until then its port is open. */
const etcdEndsWithinMs = 400;

export function createNodeShell(options: NodeShellOptions): NodeShell {
  const { authority, standby, port = 22 } = options;
  const trust = createTrust(options);
  const connections = new Map<string, Promise<SshConnection>>();
  const pinned = new Map<string, string>();
  const installed = new Map<string, Installed>();
  /** Files that are just being installed would be taken for those that other hands have changed, so a container's are looked at in turn. */
  const queues = new Queues();
  const keyOf = ({ taskId, address }: Node): string => `${taskId} ${address}`;

  /** The node's connection, made anew where it broke. Requests share it, so cancelling one leaves it open for the others. */
  function connectionWith(node: Node, signal: AbortSignal): Promise<SshConnection> {
    return whileWaitedFor(sharedConnectionWith(node), node.address, signal);
  }

  function sharedConnectionWith(node: Node): Promise<SshConnection> {
    const key = keyOf(node);
    const standing = connections.get(key);
    if (standing !== undefined) return standing;
    const opened = connect({
      host: node.address,
      port,
      username: 'root',
      privateKeys: authority.daemonKeys.map(({ privateKey }) => privateKey),
      fingerprint: pinned.get(key) ?? null,
    });
    connections.set(key, opened);
    const dropped = (): void => {
      if (connections.get(key) === opened) connections.delete(key);
    };
    opened.then((connection) => connection.onClose(dropped), dropped);
    return opened;
  }

  /** Runs a script that must succeed; its failure shows what it said last, never what it was given. */
  async function run(node: Node, what: string, script: string, signal: AbortSignal, stdin?: string): Promise<string> {
    const connection = await connectionWith(node, signal);
    const { exitCode, stdout, stderr } = await connection.run(script, stdin === undefined ? { signal } : { stdin, signal });
    if (exitCode !== 0)
      throw new RegentError(
        'REGENT_NODE_FAILED',
        `${what} in ${node.taskId} failed (${exitCode}): ${readable(stderr.trim().split('\n').at(-1) ?? '', 200)}`,
      );
    return stdout;
  }

  /** sshd begins to answer some moments after the container runs. */
  async function firstContact(node: Node, signal: AbortSignal): Promise<SshConnection> {
    for (;;) {
      try {
        return await connectionWith(node, signal);
      } catch (error) {
        if (signal.aborted || (error instanceof RegentError && error.code === 'REGENT_HOST_KEY_CHANGED')) throw error;
        await pause(connectEveryMs, signal);
      }
    }
  }

  const certificatesFor = (node: Node, keys: string): readonly KnownFile[] => [
    ...trust.filesFor(node, keys),
    // One file: etcd may read it at any moment, and must not find a key beside the certificate of another.
    { path: etcdFiles.own, text: options.etcdAuthority.issueMember(node), mode: '400', owner: 'etcd' },
    // Members that an earlier release started still serve with this one.
    { path: etcdFiles.root, text: options.etcdAuthority.issueMember(node, rootAccount), mode: '400', owner: 'etcd' },
  ];

  /** Gives a container its certificates and those that it trusts, and remembers the digests of its files. */
  async function installTrust(node: Node, signal: AbortSignal, then = ''): Promise<void> {
    const given = trust.given(node);
    const keys = await run(node, 'reading keys', readKeys, signal);
    const files: readonly KnownFile[] = [
      ...certificatesFor(node, keys),
      { path: etcdFiles.authority, text: options.etcdAuthority.certificate, mode: '644' },
      // Derived from the snapshots' key, so that it opens every snapshot that is accepted.
      { path: etcdFiles.password, text: createHmac('sha256', options.snapshotKey).update('etcd root').digest('hex'), mode: '400' },
      { path: '/etc/regent/jupyter_cookie_secret', text: options.cookieSecret, mode: '600', owner: 'regent' },
      {
        path: '/etc/regent/jupyter_server_config.json',
        text: jupyterConfig(node.address, options.jupyterToken, options.allowedOrigins ?? []),
        mode: '600',
        owner: 'regent',
      },
    ];
    await install(node, signal, given, keys, files, then);
  }

  /** Puts files of a container in place, and has its sshd read them. */
  async function install(
    node: Node,
    signal: AbortSignal,
    given: Given,
    keys: string,
    files: readonly InstalledFile[],
    then = '',
  ): Promise<void> {
    // Never through arguments, which all accounts of the machine can read: the files travel on standard input.
    await run(node, 'installing trust', `${installScript(files)}\nsv hup sshd >/dev/null\n${then}`, signal, installInput(files));
    const digests = new Map(installed.get(keyOf(node))?.digests);
    for (const { path, text } of files) digests.set(path, createHash('sha256').update(text).digest('hex'));
    installed.set(keyOf(node), { given, keys, digests });
  }

  /** Installs again what is due, and also, which it says, what other hands changed; where this daemon installed nothing it cannot tell. */
  function putRight(node: Node, signal: AbortSignal): Promise<boolean> {
    return queues.add(keyOf(node), async () => {
      const standing = installed.get(keyOf(node));
      if (standing === undefined) return false;
      const connection = await connectionWith(node, signal);
      const list = [...standing.digests].map(([path, digest]) => `${digest}  ${path}\n`).join('');
      const { exitCode } = await connection.run('sha256sum --check --status -', { stdin: list, signal });
      if (exitCode !== 0 || trust.isDue(standing.given) || trust.isRenamed(node, standing.given)) await installTrust(node, signal);
      return exitCode !== 0;
    });
  }

  /** Installs what a change of names, of the authorities, or the time calls for. */
  function renew(node: Node, signal: AbortSignal): Promise<void> {
    return queues.add(keyOf(node), async () => {
      const standing = installed.get(keyOf(node));
      if (standing === undefined) return;
      const { given, keys } = standing;
      if (trust.isDue(given)) return await installTrust(node, signal);
      // Users wait for Jupyter on a container that has just become the first: it gets no more than it needs.
      const now = { ...trust.given(node), atMs: given.atMs };
      if (trust.isRenamed(node, given)) await install(node, signal, now, keys, [trust.hostCertificate(node, keys)]);
    });
  }

  /** What a Jupyter says at its control socket, as soon as it is built; `null` where none listens there. */
  async function askJupyter(node: Node, order: 'look' | 'serve' | 'end', signal: AbortSignal): Promise<string | null> {
    const connection = await connectionWith(node, signal);
    return connection.ask(jupyterControl, order, signal);
  }

  /** `null` also where it is still being built. */
  async function lookAtStandby(node: Node, signal: AbortSignal): Promise<string | null> {
    const soon = AbortSignal.timeout(jupyterAnswersMs);
    return askJupyter(node, 'look', AbortSignal.any([signal, soon])).catch((error: unknown) => {
      if (soon.aborted && !signal.aborted) return null;
      throw error;
    });
  }

  /** One that does not end by itself at once is ended by its supervisor. */
  async function endJupyter(node: Node, signal: AbortSignal): Promise<void> {
    const soon = AbortSignal.any([signal, AbortSignal.timeout(jupyterAnswersMs)]);
    const said = await askJupyter(node, 'end', soon).catch(() => null);
    if (said === 'ended') return;
    await run(
      node,
      'ending Jupyter',
      'sv down jupyter; for k in 1 2 3 4 5 6 7 8 9 10 11 12; do sv status jupyter | grep -q ^down: && exit 0; sleep 0.025; done; ' +
        'sv kill jupyter; sv -w 2 down jupyter',
      signal,
    );
  }

  /** Connects, and checks the host key against the expected one or pins it. */
  async function pin(node: Node, expectedFingerprint: string | null, signal: AbortSignal): Promise<string> {
    if (expectedFingerprint !== null) pinned.set(keyOf(node), expectedFingerprint);
    const connection = await firstContact(node, signal);
    const { fingerprint } = connection;
    // A connection from before the host key was pinned may lead to another host.
    if (expectedFingerprint !== null && fingerprint !== expectedFingerprint) {
      connections.delete(keyOf(node));
      connection.close();
      throw new RegentError('REGENT_HOST_KEY_CHANGED', `another host than the pinned one answers at ${node.address}`);
    }
    pinned.set(keyOf(node), fingerprint);
    return fingerprint;
  }

  return {
    ...etcdMemberCommands(run, options.snapshotKey),

    async provision(node, { expectedFingerprint, keepsJupyter }, signal) {
      const fingerprint = await pin(node, expectedFingerprint, signal);
      const isIdle = keepsJupyter || (await lookAtStandby(node, signal)) === 'warm';
      await installTrust(node, signal, `${makeFolders}\n${isIdle ? '' : 'sv down jupyter'}`);
      return { hostKeyFingerprint: fingerprint };
    },

    async renewCertificates(node, fingerprint, signal) {
      await pin(node, fingerprint, signal);
      await queues.add(keyOf(node), async () => {
        const standing = installed.get(keyOf(node));
        if (standing !== undefined && !trust.isDue(standing.given)) return;
        const given = trust.given(node);
        const keys = await run(node, 'reading keys', readKeys, signal);
        await install(node, signal, given, keys, certificatesFor(node, keys));
      });
    },

    async writeHosts(node, table, signal) {
      // In place: the file is a bind mount, which cannot be replaced. Only where it differs: a program must never read it empty.
      await run(
        node,
        'writing the hosts table',
        `${takeRevocationList}\ncat > /run/regent/hosts.new && { cmp -s /run/regent/hosts.new /etc/hosts || { cat ` +
          '/run/regent/hosts.new > /etc/hosts && cmp -s /run/regent/hosts.new /etc/hosts; }; }',
        signal,
        `${escaped(trust.revocationList())}\n${table}`,
      );
      await renew(node, signal);
    },

    async startJupyter(node, signal) {
      let startedMs = Number.NEGATIVE_INFINITY;
      for (;;) {
        const said = await askJupyter(node, 'serve', signal);
        if (said !== null && said !== '') {
          const status = await statusOfJupyter(node.address, options.jupyterToken);
          if (status === 200) return;
          // One that was built from a spoilt configuration never answers as it should.
          if ((await putRight(node, signal)) || status !== null || said !== 'serving') await endJupyter(node, signal);
        }
        signal.throwIfAborted();
        if (performance.now() - startedMs >= startAgainMs) {
          await run(node, 'starting Jupyter', jupyterUp, signal);
          startedMs = performance.now();
        }
        await pause(askJupyterEveryMs, signal);
      }
    },

    stopJupyter: endJupyter,

    async lookAtJupyter(node, signal) {
      if ((await statusOfJupyter(node.address, options.jupyterToken)) === 200) return 'answers';
      if ((await lookAtStandby(node, signal)) === 'warm') return 'down';
      const status = await run(node, 'asking for Jupyter', `${afterCleanUp}; sv status jupyter`, signal);
      return status.startsWith('down:') ? 'down' : 'silent';
    },

    async explainJupyter(node, signal) {
      const connection = await connectionWith(node, signal);
      const share = await connection.run(`timeout ${storageWithinS} ${useStorage}`, { signal });
      if (share.exitCode !== 0) {
        const said = share.stderr.trim().split('\n').at(-1) ?? '';
        return { isStorage: true, words: said === '' ? 'it does not answer in time' : readable(said, 200) };
      }
      const { stdout } = await connection.run(
        `grep '"service":"jupyter"' /run/regent/events.jsonl | tail -n 1; echo; tail -n 60 /run/regent/jupyter-log/current`,
        { signal },
      );
      const [event = '', ...log] = stdout.split('\n');
      return { isStorage: false, words: readable(lastWords(log.join('\n'), parseDeath(event)), 400) };
    },

    async probeStorage(node, signal) {
      await run(node, 'probing the storage', useStorage, signal);
    },

    async tend(node, { mayServe }, signal) {
      // Anything else that the container lost shows in the commands below.
      await putRight(node, signal);
      if (!mayServe && standby === 'warm' && (await lookAtStandby(node, signal)) === 'serving') await endJupyter(node, signal);
      const jupyter = mayServe ? '' : standby === 'warm' ? `${jupyterUp}; ` : 'sv down jupyter; ';
      const said = await run(
        node,
        'looking after',
        `{ sv up sshd; ${isTrusting}; ${etcdAnswers}; ${jupyter}${sshdGreets}\n${etcdFollows}; } >/dev/null\n${etcdWaits}`,
        signal,
      );
      return { cpuWaitMsPerS: parseEtcdWaits(said) };
    },

    watch(node, onEvent) {
      const controller = new AbortController();
      let following: { stop(): void } | undefined;
      /** A container that is killed breaks its connections at once, long before Mesos tells of its end. */
      const tellEnd = async (why: string): Promise<void> => {
        const hasDied = await hasEnded(node.address, Number(new URL(clientUrlOf(node.address)).port), etcdEndsWithinMs);
        if (controller.signal.aborted) return;
        if (hasDied) onEvent({ kind: 'died', service: 'etcd', wanted: false });
        onEvent({ kind: 'disconnected', why });
      };
      connectionWith(node, controller.signal).then(
        (connection) => {
          if (controller.signal.aborted) return;
          following = connection.follow(
            followReports,
            (line) => {
              const event = parseEvent(line);
              if (event !== null) onEvent(event);
            },
            (why) => void tellEnd(why),
          );
        },
        (error: unknown) => onEvent({ kind: 'disconnected', why: wordsOf(error) }),
      );
      return {
        stop() {
          controller.abort();
          following?.stop();
        },
      };
    },

    forget(node) {
      const key = keyOf(node);
      pinned.delete(key);
      installed.delete(key);
      const standing = connections.get(key);
      connections.delete(key);
      standing?.then(
        (connection) => connection.close(),
        () => undefined,
      );
    },

    async close() {
      for (const standing of connections.values())
        standing.then(
          (connection) => connection.close(),
          () => undefined,
        );
      connections.clear();
    },
  };
}

/** At first contact only: storage that hangs must hold up no renewal of certificates, and no new names. */
const makeFolders = '/usr/lib/regent/users-folder 755 /shared/notebooks /shared/.jupyter 2>/dev/null || true';

/** Where a Jupyter takes orders: image/rootfs/usr/lib/regent/python/regent_standby.py. */
const jupyterControl = '/run/regent/jupyter/control';

/**
 * As long as what it left is being cleared away, kernels may run; and that ends with the order to leave it down. Before that, runit says
 * for a moment that a process runs which has ended.
 */
const afterCleanUp =
  'while said=$(sv status jupyter); case $said in finish:*) ;; run:*) pid=${said#*pid }; ' +
  "! grep -qs '^State:.[^ZX]' /proc/${pid%%)*}/status;; *) false;; esac; do sleep 0.02; done";
const jupyterUp = `${afterCleanUp}; sv up jupyter`;

/** How long the storage may take to answer where Jupyter does not start. */
const storageWithinS = 4;

/**
 * Writes and reads a file where Jupyter does, and as the account that runs it: root may write where that one may not. Probe files that
 * earlier probes left are removed.
 */
const useStorage = `chpst -u regent:regent sh -c 'd=/shared/notebooks; ls -d $d >/dev/null || exit 1
find $d -maxdepth 1 -name ".probe-*" -mmin +1 -delete; f=$d/.probe-$$; echo probe > $f && [ "$(cat $f)" = probe ] && rm -f $f'`;

/** A container that was replaced is refused from the moment in which its name is another's. */
const takeRevocationList =
  `umask 022; read -r list; printf %b "$list" > ${revocationFile}.new && { cmp -s ` +
  `${revocationFile}.new ${revocationFile} || mv ${revocationFile}.new ${revocationFile}; } || exit 1`;

const configFiles = [
  '/etc/regent/jupyter_cookie_secret',
  '/etc/regent/jupyter_server_config.json',
  etcdFiles.authority,
  etcdFiles.own,
  etcdFiles.root,
  etcdFiles.password,
] as const;
type ConfigFile = (typeof configFiles)[number];
type KnownFile = InstalledFile & { readonly path: TrustFile['path'] | ConfigFile };

/** A container without its keys or certificates accepts no new login and can make none, though open connections go on. */
const isTrusting =
  `for f in ${[...trustFiles, ...configFiles, '/etc/ssh/sshd_config', '/etc/ssh/ssh_host_ed25519_key'].join(' ')}; ` +
  'do [ -s $f ] || { echo "$f is gone" >&2; exit 1; }; done';

/** Its own word, for which no quorum is needed; one that does not run is started, and must run at one of the next looks. */
const etcdAnswers = `follows=yes; if [ -e /etc/regent/etcd.env ]; then
  if sv status etcd | grep -q ^run:; then
    said=$(timeout 4 etcdctl --command-timeout=3s --write-out=json endpoint status 2>/dev/null) ||
      { echo 'etcd does not answer' >&2; exit 1; }
    case $said in *'"leader":'[1-9]*) ;; *) follows=no ;; esac
  else flock -sn ${rebuildingLock} sv up etcd; echo 'etcd did not run' >&2; exit 1; fi
fi`;

/** Last, for all may have lost their leader: whether one is cut off from the others, the cluster decides. */
const etcdFollows = `[ $follows = yes ] || { echo 'its etcd follows no leader' >&2; exit 1; }`;

/**
 * sshd may serve its open connections and accept no new one: then it is started anew. While it reads its certificates again, it does not
 * listen for a moment.
 */
const sshdGreets = `greets() { timeout 3 bash --norc -c 'read -r banner </dev/tcp/127.0.0.1/22 && [[ $banner == SSH-* ]]' 2>/dev/null; }
greets || { sleep 0.3; greets; } || {
  sv -w 2 force-restart sshd >/dev/null
  for k in 1 2 3 4 5 6 7 8; do greets && exit 0; sleep 0.25; done
  echo 'sshd does not answer' >&2; exit 1; }`;

interface InstalledFile {
  readonly path: string;
  readonly text: string;
  readonly mode: string;
  readonly owner?: string;
}

/**
 * Reads one line a file from standard input and puts all in place by renames. They are made where only root writes: in a home folder its
 * user could have put a link to a file of root's. Each process that it starts takes the processor from a Jupyter beside it, so there are
 * few.
 */
function installScript(files: readonly InstalledFile[]): string {
  const isOf = (one: string | undefined, of: (file: InstalledFile) => string | undefined): string =>
    files
      .filter((file) => of(file) === one)
      .map(({ path }) => `.${path}`)
      .join(' ');
  const each = (of: (file: InstalledFile) => string | undefined): readonly string[] =>
    [...new Set(files.map(of))].filter((one) => one !== undefined);
  const folders = each(({ path }) => dirname(path));
  return [
    'set -e',
    'umask 077',
    `new=/etc/regent/.new.$$; trap 'cd /; rm -rf $new' EXIT; mkdir -p ${folders.map((folder) => `$new${folder}`).join(' ')}; cd $new`,
    ...files.map(({ path }) => `read -r line; printf %b "$line" > .${path}`),
    ...each(({ mode }) => mode).map((mode) => `chmod ${mode} ${isOf(mode, (file) => file.mode)}`),
    ...each(({ owner }) => owner).map((owner) => `chown ${owner}:${owner} ${isOf(owner, (file) => file.owner)}`),
    ...folders.map((folder) => `mv -f -t ${folder} ${isOf(folder, ({ path }) => dirname(path))}`),
  ].join('\n');
}

function installInput(files: readonly InstalledFile[]): string {
  return files.map(({ text }) => `${escaped(Buffer.from(text))}\n`).join('');
}

/** On one line, as the shell's own `printf %b` reads it. */
function escaped(bytes: Buffer): string {
  return bytes.toString('latin1').replaceAll(/[^!-[\]-~]/g, (one) => `\\0${one.charCodeAt(0).toString(8).padStart(3, '0')}`);
}

/** Jupyter Server's configuration: the same in all containers but for the address. */
function jupyterConfig(address: string, token: string, allowedOrigins: readonly string[]): string {
  return JSON.stringify({
    ServerApp: {
      ip: address,
      port: jupyterPort,
      port_retries: 0,
      // Its real path, not /shared: Jupyter refuses to serve a file whose path resolves to outside of its root.
      root_dir: '/mnt/regent/share/notebooks',
      allow_remote_access: true,
      cookie_secret_file: '/etc/regent/jupyter_cookie_secret',
      // Its own origin is that of the address which the gateway was asked at.
      ...(allowedOrigins.length > 0 && {
        allow_origin_pat: allowedOrigins.map((origin) => origin.replaceAll('.', '\\.')).join('|'),
        allow_credentials: true,
      }),
    },
    IdentityProvider: { token },
    LabApp: { workspaces_dir: '/shared/.jupyter/workspaces', user_settings_dir: '/shared/.jupyter/user-settings' },
  });
}

/** What it answers to the token, `null` for nothing. Not /api/status: that asks the kernels, too, and fails while one starts or ends. */
async function statusOfJupyter(address: string, token: string): Promise<number | null> {
  try {
    const { statusCode, body } = await request(`http://${address}:${jupyterPort}/api/me`, {
      headers: { authorization: `token ${token}` },
      headersTimeout: 2_000,
      bodyTimeout: 2_000,
      signal: AbortSignal.timeout(2_500),
    });
    await body.dump();
    return statusCode;
  } catch {
    return null;
  }
}

/** What others wait for, too, for as long as this caller does. */
function whileWaitedFor<T>(shared: Promise<T>, host: string, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(new RegentError('REGENT_NODE_UNREACHABLE', `the request to ${host} was cancelled`));
    if (signal.aborted) return abort();
    signal.addEventListener('abort', abort, { once: true });
    void shared.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
  });
}

/**
 * Two files: the supervisor's, and the one in which Jupyter, which runs as the user, tells of kernels. Whatever a user writes there is
 * marked, so that it is never taken for the supervisor's word.
 */
const kernelMark = 'kernel ';
const followReports = `touch /run/regent/events.jsonl
tail -n 0 -F --pid=$$ /run/regent/jupyter/events.jsonl 2>/dev/null | stdbuf -oL cut -b -2000 | sed -u 's/^/${kernelMark}/' &
exec tail -n 0 -F /run/regent/events.jsonl`;

function parseEvent(line: string): NodeEvent | null {
  try {
    if (line.startsWith(kernelMark)) {
      const { kernelOf, outOfMemory } = JSON.parse(line.slice(kernelMark.length)) as { kernelOf?: unknown; outOfMemory?: unknown };
      if (typeof kernelOf !== 'string') return null;
      return { kind: 'kernelEnded', notebook: readable(kernelOf), outOfMemory: typeof outOfMemory === 'boolean' ? outOfMemory : null };
    }
    const { service, wanted } = JSON.parse(line) as { service: string; wanted: boolean };
    return { kind: 'died', service, wanted: !wanted };
  } catch {
    return null;
  }
}

function parseDeath(line: string): Death | null {
  try {
    const { exitCode, signal } = JSON.parse(line) as Partial<Death>;
    return { exitCode: exitCode ?? null, signal: signal ?? null };
  } catch {
    return null;
  }
}

/** A user's words, such as a notebook's path, as they may stand in a sentence: the end of what is too long. */
function readable(said: string, longest = 80): string {
  const plain = said.replaceAll(/\p{C}/gu, '?');
  return plain.length > longest ? `…${plain.slice(1 - longest)}` : plain;
}

function pause(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(done, ms);
    function done(): void {
      clearTimeout(timer);
      signal.removeEventListener('abort', done);
      resolve();
    }
    signal.addEventListener('abort', done);
  });
}
