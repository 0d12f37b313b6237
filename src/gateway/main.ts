/** The gateway is a separate process, so that it keeps serving without a daemon. */
import { randomUUID, type KeyObject } from 'node:crypto';
import { BlockList } from 'node:net';
import { parseArgs } from 'node:util';
import { announceAddresses } from '../adapters/clients/client-addresses.ts';
import { restartIfCompiled } from '../util/compile-cache.ts';
import { parseListen, whyTlsIsRequired } from '../domain/settings.ts';
import { attempt } from '../util/attempt.ts';
import { cacheUserFiles, readCachedFile } from '../util/file-cache.ts';
import { createLogger } from '../util/logger.ts';
import { publicKeyOf } from '../protocols/signed-json.ts';
import { serveMetrics } from '../util/metrics-server.ts';
import { TlsFiles } from '../util/tls-files.ts';
import type { Gate } from './logins/gate.ts';
import { RouteFollower } from './route-follower.ts';
import { listenForHandover, prepareRetirement } from './handover.ts';
import { findLocalCluster } from './local-cluster.ts';
import { gatewayMetrics } from './metrics.ts';
import { Proxy } from './proxy.ts';
import { startRelay } from './relay.ts';
import { errorMessageOf } from '../domain/errors.ts';

restartIfCompiled();

const usage = `usage: gateway --name NAME --etcd URL[,URL] --listen ADDRESS:PORT
  [--signer KEY --pool CIDR[,CIDR]] (required unless \`up\` started the cluster on this machine)
  [--etcd-ca FILE] [--etcd-cert FILE --etcd-key FILE] [--etcd-login FILE]
  [--tls-cert FILE --tls-key FILE | --insecure] [--allow-origin ORIGIN[,ORIGIN]] [--trusted-proxy ADDRESS[,ADDRESS]] [--wait-ms 15000]
  [--relay ADDRESS:PORT=PATH] [--max-waiting 1000] [--idle-ms 60000] [--max-of-address 1024] [--max-connections 3072] [--id ID]
  [--metrics-listen ADDRESS:PORT] [--login-key FILE] [--announce] (asks the daemon of \`run\` to admit this host in Calico)`;

/** The length of the accept queue. If it overflows, clients retry after a second or more. */
const backlog = 2_048;

function refuse(why: string): never {
  process.stderr.write(`${usage}\n${why}\n`);
  process.exit(2);
}

function parse() {
  try {
    return parseArgs({
      options: {
        name: { type: 'string' },
        etcd: { type: 'string' },
        'etcd-ca': { type: 'string' },
        'etcd-cert': { type: 'string' },
        'etcd-key': { type: 'string' },
        'etcd-login': { type: 'string' },
        signer: { type: 'string' },
        pool: { type: 'string' },
        listen: { type: 'string' },
        'tls-cert': { type: 'string' },
        'tls-key': { type: 'string' },
        insecure: { type: 'boolean', default: false },
        'allow-origin': { type: 'string' },
        'trusted-proxy': { type: 'string' },
        'metrics-listen': { type: 'string' },
        'login-key': { type: 'string' },
        announce: { type: 'boolean', default: false },
        relay: { type: 'string' },
        'wait-ms': { type: 'string', default: '15000' },
        'max-waiting': { type: 'string', default: '1000' },
        'idle-ms': { type: 'string', default: '60000' },
        // Jupyter's own server accepts 4,096 connections. A client that monitors a failover opens several hundred at once.
        'max-of-address': { type: 'string', default: '1024' },
        'max-connections': { type: 'string', default: '3072' },
        id: { type: 'string', default: randomUUID() },
      },
    }).values;
  } catch (error) {
    return refuse(errorMessageOf(error));
  }
}

function wholeNumber(option: 'wait-ms' | 'max-waiting' | 'idle-ms' | 'max-of-address' | 'max-connections'): number {
  const text = values[option];
  return /^\d{1,9}$/.test(text) ? Number(text) : refuse(`--${option}: "${text}" is not a whole number`);
}

const values = parse();
const { name = refuse('--name is missing'), etcd = refuse('--etcd is missing'), listen = refuse('--listen is missing') } = values;
const { address, port } = parseListen(listen) ?? refuse(`--listen: "${listen}" is not an IPv4 address and port`);
const { 'tls-cert': certFile, 'tls-key': keyFile } = values;
if ((certFile === undefined) !== (keyFile === undefined)) refuse('--tls-cert and --tls-key must be given together');
const why = certFile === undefined && !values.insecure ? whyTlsIsRequired(listen) : null;
if (why !== null) refuse(`--listen: ${why}\nAdd --tls-cert FILE --tls-key FILE, or --insecure on a trusted network.`);

function networksOf(cidrs: string): BlockList {
  const networks = new BlockList();
  for (const cidr of cidrs.split(',')) {
    const [address = '', bits = ''] = cidr.split('/');
    try {
      networks.addSubnet(address, Number(bits === '' ? Number.NaN : bits));
    } catch {
      refuse(`--pool: "${cidr}" is not an IPv4 network`);
    }
  }
  return networks;
}

/** Parses the public key that verifies the routes which the cluster's daemons sign. */
function signerOf(text: string): KeyObject {
  try {
    return publicKeyOf(text);
  } catch {
    return refuse(`--signer: "${text}" is not a public key`);
  }
}

const local = values.signer === undefined || values.pool === undefined ? findLocalCluster(name, etcd) : null;
const access = { ...local, ...values };
const { signer, pool } = access;
if (pool === undefined || signer === undefined)
  refuse(
    `--${signer === undefined ? 'signer' : 'pool'} is missing: a forged route could send users and their tokens to another server.\n` +
      'Add --signer=KEY (the "signer" field of the log line "daemon started") and --pool=CIDR (the Calico pool of the containers), ' +
      'or run `./regent gateway --config FILE`, which finds both.',
  );

const logger = createLogger();
const log = (event: string, detail: Readonly<Record<string, unknown>> = {}): void =>
  logger['error' in detail ? 'warn' : 'info'](detail, event);

const [relayed = '', relayPath = ''] = values.relay?.split(/=(.*)/s) ?? [];
const relay = values.relay === undefined ? null : (parseListen(relayed) ?? refuse(`--relay: "${relayed}" is not an IPv4 address and port`));

const { 'metrics-listen': metricsListen } = values;
const metrics =
  metricsListen === undefined
    ? null
    : (parseListen(metricsListen) ?? refuse(`--metrics-listen: "${metricsListen}" is not an IPv4 address and port`));

function readTls(): TlsFiles | null {
  try {
    return certFile === undefined || keyFile === undefined ? null : new TlsFiles(certFile, keyFile);
  } catch (error) {
    return refuse(`--tls-cert, --tls-key: ${errorMessageOf(error)}`);
  }
}

const files = [certFile, keyFile, access['etcd-ca'], access['etcd-cert'], access['etcd-key'], access['etcd-login'], access['login-key']];
await cacheUserFiles({ required: files }, log);
const tls = readTls();
const endpoints = {
  endpoints: (local?.etcd ?? etcd).split(','),
  ca: access['etcd-ca'],
  cert: access['etcd-cert'],
  key: access['etcd-key'],
  login: access['etcd-login'],
};

/** Creates the login gate if there is a login key. `regent gateway` passes it in the environment, because it has no folder for a file. */
async function openGate(): Promise<Gate | undefined> {
  const file = access['login-key'];
  const key = file === undefined ? process.env['GATEWAY_LOGIN_KEY'] : (attempt(() => readCachedFile(file).content.toString().trim()) ?? '');
  if (key === undefined) return undefined;
  if (!/^[0-9a-f]{64}$/.test(key)) refuse('--login-key: the file is unreadable, or does not contain a key');
  const { Gate } = await import('./logins/gate.ts');
  return new Gate({ endpoints, clusterName: name, key, keyFile: file, id: values.id, port, waitMs: wholeNumber('wait-ms'), log });
}

const gate = await openGate();
const trusted = new Set(values['trusted-proxy']?.split(','));
const proxy: Proxy = new Proxy({
  waitMs: wholeNumber('wait-ms'),
  maxWaiting: wholeNumber('max-waiting'),
  idleMs: wholeNumber('idle-ms'),
  connections: { maxPerAddress: wholeNumber('max-of-address'), maxTotal: wholeNumber('max-connections') },
  tls,
  origins: values['allow-origin']?.split(',') ?? [],
  isTrustedProxy: (client) => trusted.has(client),
  route: () => follower.route,
  isFailsafe: () => follower.isFailsafe,
  gate,
});
let routedAddress: string | undefined;
const follower = new RouteFollower({
  endpoints,
  clusterName: name,
  signer: signerOf(signer),
  pool: networksOf(pool),
  id: values.id,
  leaseTtlSeconds: 3,
  log,
  drain: () => proxy.drain(),
  act: (route) => {
    proxy.moved();
    if (route.container !== null) {
      routedAddress = route.address;
      announcer?.renew();
    }
    log(route.container === null ? 'closed' : 'open', { ...route });
  },
});
const announcer = values.announce
  ? announceAddresses(endpoints, {
      cluster: name,
      role: 'gateway',
      targets: () => Promise.resolve([routedAddress ?? []].flat()),
      onError: (error) => log("cannot record this host's address; retrying", { error: errorMessageOf(error) }),
    })
  : null;

const tlsWatch = tls?.watch({
  onReload: (pair) => {
    proxy.renew(pair);
    log('certificate reloaded');
  },
  onReject: (error) => log('new certificate rejected; the previous one stays in use', { error }),
});
process.on('SIGHUP', () => void tlsWatch?.check());

proxy.server.on('error', (error) => {
  process.stderr.write(`the gateway cannot listen at ${listen}: ${error.message}\n`);
  process.exit(3);
});
listenForHandover(proxy.server, { port, host: address, backlog }, process.env['GATEWAY_HANDOVER_FILE'], () => {
  log('listening', { listen });
  follower.start();
  void gate?.directory.start();
});
if (relay !== null) startRelay({ ...relay, path: relayPath, log });
if (metrics !== null)
  serveMetrics({
    address: metrics.address,
    ports: [metrics.port],
    scrape: () => gatewayMetrics(name, proxy, follower, tls),
    onListenError: (error) => log('cannot serve metrics; retrying', { error }),
  });

const retire = prepareRetirement(proxy.server);
process.on('SIGUSR2', () => void retire().then(() => process.kill(process.pid, 'SIGTERM')));
process.on('SIGTERM', () => {
  proxy.server.close();
  void Promise.all([follower.stop(), gate?.directory.stop()]).then(() => process.exit(0));
});
