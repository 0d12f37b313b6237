import { totalmem } from 'node:os';
import { join } from 'node:path';
import { readMesosAccess } from '../../adapters/mesos/access.ts';
import { accessOf, endpointsOf, type EtcdServers } from '../../adapters/calico/datastore.ts';
import { createClusterStore } from '../../adapters/store/cluster-store.ts';
import { exposureSigner } from '../../adapters/store/exposure-key.ts';
import { RegentError, UsageError } from '../../domain/errors.ts';
import { inspectorPath, memoryByDefault, parseInspect, parseListen, type Settings } from '../../domain/settings.ts';
import { describeRestore, type EtcdRestore } from '../../domain/snapshots.ts';
import { isOperational, type ClusterStatus } from '../../domain/status.ts';
import type { RigDescription } from '../../local/description.ts';
import { readRig, rigPaths } from '../../local/description.ts';
import { checkMachine } from '../../local/preconditions.ts';
import { addService, isRunning, lastWords, startService, waitUntil, type Service } from '../../local/services.ts';
import { infraEtcdOf } from '../../local/infra-etcd.ts';
import { mesosCredentials } from '../../local/mesos-credentials.ts';
import { daemonNames } from '../../local/settings.ts';
import { measureStalls } from '../../local/stalls.ts';
import { storageProblems } from '../../local/storage-health.ts';
import { servicesFolder, upRig } from '../../local/up.ts';
import { checkCertificate, makeCertificate, ownCertificate } from '../certificate.ts';
import { configPath, keyPath, noteSize, socketPath, writeConfig } from '../cluster-files.ts';
import { readStatus } from '../daemon-client.ts';
import { phasesOf, Progress, type Output } from '../output.ts';
import { findMaster, joinMesos } from '../join-mesos.ts';
import { rigSettings, sourceDir } from '../rig-settings.ts';
import { inspectAddress, labUrl, listenAddress } from '../addresses.ts';
import { inspectorUrl } from './inspect.ts';
import { planStart, savePlan } from '../start-plan.ts';
import { hint } from '../../domain/hint.ts';
import { sayWhenInterrupted } from '../interrupted.ts';

/** From a rig that is ready to a cluster that is whole. */
const wholeWithinMs = 120_000;

export async function up(options: Readonly<Record<string, unknown>>, output: Output): Promise<number> {
  const startedMs = performance.now();
  const startedAtMs = Date.now();
  const plan = planStart(options, output);
  const settings = { ...plan.settings };
  const warn = (message: string): void => output.err(`regent: ${message}\n`);
  const { name } = settings;
  // Wrong files are named before anything is made.
  const access = readMesosAccess({ ...settings, mesos: settings.mesos ?? '' });
  const { tlsCert, tlsKey } = settings;
  if (!hasOwnCertificate(settings) && tlsCert !== undefined && tlsKey !== undefined) checkCertificate(tlsCert, tlsKey);
  if (settings.mesos !== undefined && settings.masters > 1) {
    throw new UsageError('--masters cannot be combined with --mesos', { next: 'Omit one of them, or drop a saved one with --unset.' });
  }
  if (settings.mesos === undefined && settings.containerizer === 'mesos') {
    throw new UsageError('--containerizer: the embedded Mesos supports only docker', {
      next: 'Use --containerizer docker, or your own Mesos with --mesos URL.',
    });
  }
  if (settings.mesos !== undefined) await findMaster(access);
  await checkMachine(`/var/lib/regent/${name}`);
  const standing = readRig(name);
  const gatewayRuns = standing !== null && (await isRunning(servicesFolder(standing), 'gateway'));
  const isListenFixed = 'listen' in plan.explicit || plan.runningImage !== null;
  if (!gatewayRuns) settings.listen = await listenAddress(settings.listen, isListenFixed, plan.addresses['listen']);

  // The services that were started go on by themselves: an interrupt says what to do about them.
  sayWhenInterrupted(output.err, `Repeat the command to continue, or run ${hint('down', name)} to stop what has started.`);
  const progress = new Progress(output);
  const phases = phasesOf(output);
  if (!output.quiet && !output.json) output.err(`regent: cluster ${name}\n`);
  const stalls =
    settings.electionMs === 'auto' && settings.stallMs === undefined
      ? measureStalls(rigPaths(name).state, settings.etcdFsync === 'always')
      : null;
  const rig = await upRig(await rigSettings(plan, phases, warn), phases, warn);
  const { mesos } = settings;
  const containerizer =
    mesos === undefined
      ? (settings.containerizer ?? 'docker')
      : await phases('Mesos agents', () => joinMesos(rig, access, settings.containerizer));
  const infra = infraEtcdOf(rig, 'daemon');
  const own = mesosCredentials(rig.runDir);
  const daemonSettings: Settings = {
    ...settings,
    ...(hasOwnCertificate(settings) && certificateFor(settings)),
    pool: rig.pool,
    mesos: mesos ?? rig.mesosMaster,
    ...(mesos === undefined && { mesosPrincipal: own.principal, mesosSecretFile: own.secretFile }),
    containerizer,
    mem: settings.mem ?? (mesos === undefined ? memoryByDefault(totalmem() / 1024 ** 2, settings.nodes) : undefined),
    image: rig.image,
    network: rig.network,
    networkPolicy: 'off',
    infraEtcd: infra.endpoints,
    infraEtcdCa: infra.ca,
    infraEtcdCert: infra.cert,
    infraEtcdKey: infra.key,
    infraEtcdLogin: infra.login,
    keyFile: keyPath(name),
    socket: socketPath(name),
    inspect: await inspectAddress(settings.inspect, plan.addresses['inspect']),
    calicoBinDir: rig.calicoBinDir,
    stallMs: stalls === null ? settings.stallMs : stalls(),
  };
  savePlan({ ...plan, addresses: { listen: daemonSettings.listen, inspect: daemonSettings.inspect } });
  writeConfig(name, daemonSettings);
  await startDaemon(rig, daemonSettings);

  progress.begin('cluster');
  const status = await awaitWhole(rig, progress);
  // The size can also be changed through the daemon's socket or the inspector.
  if (status.size !== settings.nodes) noteSize(name, status.size);
  progress.end();
  const token = await readToken(rig, keyPath(name));
  const inspector = status.inspector === null ? null : await inspectorUrl(name);
  for (const problem of [...(await storageProblems(rig)), ...status.waitingFor]) warn(`warning: ${problem}`);
  // An earlier restore was reported by the `up` that waited for it.
  const etcdRestore = status.etcdRestore != null && status.etcdRestore.atMs >= startedAtMs ? status.etcdRestore : null;
  report(output, rig, daemonSettings, status, etcdRestore, token, inspector, Math.round(performance.now() - startedMs));
  return 0;
}

const certificateFolder = (name: string): string => join(rigPaths(name).state, 'tls');

/** Whether the certificate is one that `up` makes. */
function hasOwnCertificate({ name, tls, tlsCert }: Settings): boolean {
  return tls && (tlsCert === undefined || tlsCert === ownCertificate(certificateFolder(name)).cert);
}

function certificateFor({ name, hostNames = [], listen, inspect }: Settings): Pick<Settings, 'tlsCert' | 'tlsKey'> {
  // All addresses of a machine are none to go to.
  const addresses = [parseListen(listen), parseInspect(inspect)].flatMap((to) =>
    to === null || to.address === '0.0.0.0' ? [] : [to.address],
  );
  const { cert, key } = makeCertificate(certificateFolder(name), name, [...hostNames, ...addresses]);
  return { tlsCert: cert, tlsKey: key };
}

async function startDaemon(rig: RigDescription, settings: Settings): Promise<void> {
  const services = servicesFolder(rig);
  const programs = clusterServices({
    ...settings,
    infraEtcd: infraEtcdOf(rig, 'gateway'),
    pool: rig.pool,
    signer: exposureSigner(keyPath(rig.name)),
    node: process.execPath,
    sourceDir,
    compileCache: process.env['NODE_COMPILE_CACHE'],
  });
  for (const service of programs) addService(services, rig.logDir, service);
  await Promise.all(programs.map(({ name }) => startService(services, name)));
}

export interface ClusterPrograms
  extends
    Pick<Settings, 'name' | 'listen'>,
    Partial<Pick<Settings, 'inspect' | 'standbys' | 'tlsCert' | 'tlsKey' | 'insecure' | 'allowOrigin' | 'trustedProxy'>> {
  readonly infraEtcd: EtcdServers;
  readonly pool: string;
  /** The public key that its gateway knows exposures by. */
  readonly signer: string;
  /** Path of Node. */
  readonly node: string;
  readonly sourceDir: string;
  readonly compileCache: string | undefined;
}

/**
 * What the daemon makes lives for a moment or for good: with little room for the first, V8 keeps far less. A container killed and
 * replaced, with a viewer in the inspector: 126 MB instead of 207. Each of V8's four threads keeps some MB that only it uses: one will do.
 * Its compiler Maglev takes 15 MB for good once the daemon has run for a minute, and the daemon's work takes as long without it.
 */
const daemonFlags = ['--max-semi-space-size=1', '--max-old-space-size=256', '--v8-pool-size=1', '--no-maglev'];

/** The gateway and the daemons; paths of a checkout may hold anything. */
export function clusterServices(programs: ClusterPrograms): readonly Service[] {
  const { name, infraEtcd, pool, signer, listen, standbys = 0, inspect = 'off', node, sourceDir: source, compileCache } = programs;
  const access = accessOf(infraEtcd);
  const option = (flag: string, value: string | undefined): readonly string[] => (value === undefined ? [] : [flag, value]);
  const outside = [
    ...option('--etcd-ca', access.ca),
    ...option('--etcd-cert', access.cert),
    ...option('--etcd-key', access.key),
    ...option('--etcd-login', access.login),
    ...option('--tls-cert', programs.tlsCert),
    ...option('--tls-key', programs.tlsKey),
    ...(programs.insecure === true ? ['--insecure'] : []),
    ...option('--allow-origin', programs.allowOrigin?.join(',')),
    ...option('--trusted-proxy', programs.trustedProxy?.join(',')),
  ];
  const env: Readonly<Record<string, string>> = compileCache === undefined ? {} : { NODE_COMPILE_CACHE: compileCache };
  return [
    {
      name: 'gateway',
      env,
      command: [
        node,
        join(source, 'src/gateway/main.ts'),
        `--name=${name}`,
        `--etcd=${endpointsOf(infraEtcd).join(',')}`,
        `--signer=${signer}`,
        `--pool=${pool}`,
        `--listen=${listen}`,
        // Whichever daemon is in charge, its inspector has the same address.
        ...(standbys > 0 && parseInspect(inspect) !== null ? [`--relay=${inspect}=${inspectorPath(socketPath(name))}`] : []),
        ...outside,
      ],
    },
    ...daemonNames(standbys).map((daemon) => ({
      name: daemon,
      env,
      command: [node, ...daemonFlags, join(source, 'src/cli/main.ts'), 'run', '--config', configPath(name)],
    })),
  ];
}

async function awaitWhole(rig: RigDescription, progress: Progress): Promise<ClusterStatus> {
  let status: ClusterStatus | null = null;
  const isWhole = await waitUntil(async () => {
    status = await readStatus(socketPath(rig.name));
    const sentence = status?.waitingFor.at(0);
    // What an operator does about it is for a wait that lasts.
    if (sentence !== undefined) progress.detail(sentence.split(/\. (?=[A-Z])/)[0] ?? sentence);
    return status !== null && isOperational(status);
  }, wholeWithinMs);
  const last = status as ClusterStatus | null;
  if (isWhole && last !== null) return last;
  throw new RegentError(
    'REGENT_NOT_WHOLE',
    `the cluster is not healthy after ${wholeWithinMs / 1000} s: ` +
      `${last?.waitingFor.at(0) ?? `the daemon is not responding${lastWords(rig.logDir, 'daemon')}`}`,
    {
      next: `Regent keeps trying. Check ${hint('status', rig.name)} and ${hint('logs daemon', rig.name)}.`,
    },
  );
}

/** The token is a secret of the store; an account that may read the key file may have it. */
export async function readToken(rig: RigDescription, keyFile: string): Promise<string> {
  const store = createClusterStore({ endpoints: rig.infraEtcd, clusterName: rig.name, keyFile, readOnly: true });
  return store.secret('jupyter-token', () =>
    Promise.reject(new RegentError('REGENT_NOT_UP', 'the cluster has no token yet', { next: 'Run `./regent up`.' })),
  );
}

function report(
  output: Output,
  rig: RigDescription,
  settings: Settings,
  status: ClusterStatus,
  etcdRestore: EtcdRestore | null,
  token: string,
  inspector: string | null,
  tookMs: number,
): void {
  const jupyterUrl = `${labUrl(settings)}?token=${token}`;
  const authorityFile = hasOwnCertificate(settings) ? ownCertificate(certificateFolder(rig.name)).authority : null;
  if (output.json) {
    const nodes = status.containers
      .map(({ name, address, agent, containerId, taskId }) => ({ name, address, agent, containerId, leader: taskId === status.leader }))
      .sort((a, b) => ((a.name ?? '') < (b.name ?? '') ? -1 : 1));
    output.out(
      JSON.stringify({
        name: rig.name,
        jupyterUrl,
        token,
        authorityFile,
        inspectorUrl: inspector,
        dockerHost: rig.dockerHost,
        nodes,
        etcdRestore,
        tookMs,
      }) + '\n',
    );
    return;
  }
  const name = settings.name === 'regent' ? '' : ` --name ${settings.name}`;
  output.out(
    [
      '',
      ...(etcdRestore === null ? [] : [...describeRestore(etcdRestore), '']),
      `Jupyter    ${jupyterUrl}`,
      ...(inspector === null ? [] : [`Inspector  ${inspector}`]),
      ...(authorityFile === null ? [] : [`CA file    ${authorityFile} (import it into your browser, or pass it to curl --cacert)`]),
      '',
      'Try next:',
      `  ./regent status${name}`,
      `  ./regent verify${name}`,
      `  ./regent ssh${name} ${settings.name}-1`,
      // Mesos' own containers are none of Docker's.
      ...(settings.containerizer === 'mesos' ? [] : [`  ./regent docker${name} ps`]),
      `  ./regent chaos kill-leader${name}`,
      '',
    ].join('\n'),
  );
}
