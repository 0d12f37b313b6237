/**
 * Searches for a cluster's secrets wherever they must not be in plain text: logs, runtime files, command lines and environments of all
 * processes, the node image, Docker's and Mesos' container metadata, the infra etcd, and the inspector's recording.
 *
 *     node test/cluster/rig/find-secrets.ts NAME
 */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { createClusterStore } from '../../../src/adapters/store/cluster-store.ts';
import { keyPath, readClusterFiles, socketPath } from '../../../src/modes/local/access/cluster-files.ts';
import { readAuthHeaders } from '../../../src/stand-ins/mesos/credentials.ts';
import { createEtcdJsonClient } from '../../../src/adapters/clients/etcd-json.ts';
import type { LocalCluster } from '../../../src/modes/local/description.ts';
import { nodeImage } from '../../../src/host/image/image.ts';
import { mesosCredentials } from '../../../src/modes/local/control-plane/mesos-credentials.ts';
import { leadingMaster } from './leading-master.ts';
import { readInspectorUrl } from '../../../src/operations/inspector-url.ts';
import { localCluster } from '../../../src/modes/local/cluster.ts';
import { readStatus } from '../../../src/modes/local/access/api.ts';

export async function secretsOf(
  name: string,
  { infraEtcd }: Pick<LocalCluster, 'infraEtcd'>,
  keyFile = keyPath(name),
): Promise<Readonly<Record<string, string>>> {
  const prefix = `/regent/${name}/secrets/`;
  const { keys } = await createEtcdJsonClient(infraEtcd).list(prefix);
  const store = createClusterStore({ endpoints: infraEtcd, clusterName: name, keyFile });
  const secrets: Record<string, string> = { 'the key file': readFileSync(keyFile).subarray(0, 32).toString('hex') };
  for (const { key } of keys) {
    const secret = key.slice(prefix.length);
    secrets[secret] = await store.secret(secret, () => Promise.reject(new Error(`${key} has gone`)));
  }
  await store.close();
  return secrets;
}

/** The strings that reveal a secret: itself, the lines of its private keys, and their base64 without the context-dependent end. */
function tracesOf(secret: string): readonly string[] {
  const keys = secret.replaceAll(String.raw`\n`, '\n').match(/-----BEGIN (?:OPENSSH )?PRIVATE KEY-----\n[^-]+/g) ?? [];
  // The first line of every such key is the same.
  const lines = keys.flatMap((key) => key.split('\n').slice(2)).filter((line) => line.length >= 32);
  return [secret, ...lines].flatMap((text) => [text, Buffer.from(text).toString('base64').replace(/=+$/, '').slice(0, -1)]);
}

async function textsOf(name: string, cluster: LocalCluster): Promise<Readonly<Record<string, string>>> {
  const docker = (...args: string[]): string => {
    const { stdout, stderr } = spawnSync('docker', ['-H', cluster.dockerHost, ...args], { encoding: 'utf8', maxBuffer: 1 << 28 });
    return stdout + stderr;
  };
  const containers = docker('ps', '-aq').split('\n').filter(Boolean);
  const master = await leadingMaster(cluster);
  const [datastore, mesos, recording] = await Promise.all([
    createEtcdJsonClient(cluster.infraEtcd).list('/'),
    fetch(`${master}/api/v1`, {
      method: 'POST',
      headers: {
        ...readAuthHeaders(mesosCredentials(cluster.runDir).agent),
        'content-type': 'application/json',
        accept: 'application/json',
      },
      body: '{"type":"GET_STATE"}',
    }).then((response) => response.text()),
    readInspectorUrl(localCluster(name), 'inspector').then((url) => {
      const { origin, searchParams } = new URL(url);
      return fetch(`${origin}/recording`, { headers: { authorization: `Bearer ${searchParams.get('token')}` } });
    }),
  ]);
  if (!recording.ok) throw new Error(`the inspector gives no recording: ${recording.status}`);
  const taskDescriptions = {
    'the infra etcd': datastore.keys.map(({ key, value }) => `${key} ${value}`).join('\n'),
    "Mesos' state": mesos,
    "the inspector's recording": await recording.text(),
    "the daemon's status": JSON.stringify(await readStatus(socketPath(name))),
    "Docker's container metadata": docker('inspect', ...containers),
  };
  for (const [place, text] of Object.entries(taskDescriptions))
    if (!text.includes(`${name}-s0-g`)) throw new Error(`${place} does not mention the cluster: ${text.slice(0, 200)}`);
  return {
    ...taskDescriptions,
    ...Object.fromEntries(containers.map((id) => [`the output of container ${id}`, docker('logs', id)])),
  };
}

/** Command lines and environments, those inside containers included; a process may exit while it is read. */
function processes(): Readonly<Record<string, string>> {
  const texts: Record<string, string> = {};
  for (const pid of readdirSync('/proc').filter((entry) => /^\d+$/.test(entry) && Number(entry) !== process.pid)) {
    for (const file of ['cmdline', 'environ']) {
      try {
        const text = readFileSync(`/proc/${pid}/${file}`, 'latin1').replaceAll('\0', ' ');
        texts[`${file} of process ${pid} (${readFileSync(`/proc/${pid}/comm`, 'utf8').trim()})`] = text;
      } catch {
        continue;
      }
    }
  }
  return texts;
}

/** The files that contain one of the texts. grep reads the texts from standard input, so that no other process sees them. */
function filesWith(texts: readonly string[], places: readonly string[]): readonly string[] {
  // Without a path, grep would search the current folder.
  if (places.length === 0) return [];
  const lines = texts.filter((text) => !text.includes('\n')).join('\n');
  const { stdout } = spawnSync('grep', ['-rlaF', '-D', 'skip', '-f', '-', ...places], { input: lines, encoding: 'utf8' });
  return stdout.split('\n').filter(Boolean);
}

/** Returns a message for each secret that occurs in one of the named texts, or in a file under the folders. */
export function tracesIn(
  secrets: Readonly<Record<string, string>>,
  texts: Readonly<Record<string, string>>,
  folders: readonly string[],
): readonly string[] {
  // One pass for all secrets narrows down the files, because the folders are large.
  const suspects = filesWith(Object.values(secrets).flatMap(tracesOf), folders);
  return Object.entries(secrets).flatMap(([secret, value]) => {
    const traces = tracesOf(value);
    const places = Object.keys(texts).filter((place) => traces.some((trace) => texts[place]?.includes(trace)));
    return [...places, ...filesWith(traces, suspects)].map((place) => `${secret} is in ${place}`);
  });
}

/** Returns the findings, and the number of places searched. */
export async function findSecrets(name: string): Promise<{ readonly found: readonly string[]; readonly places: number }> {
  const { cluster } = readClusterFiles(name);
  const folders = [cluster.logDir, cluster.runDir, nodeImage().path];
  const texts = { ...(await textsOf(name, cluster)), ...processes() };
  return { found: tracesIn(await secretsOf(name, cluster), texts, folders), places: Object.keys(texts).length + folders.length };
}

/** Returns the findings for the value of a notebook's secret, which the environments of processes may hold. */
export async function findUserSecret(name: string, value: string): Promise<readonly string[]> {
  const { cluster } = readClusterFiles(name);
  return tracesIn({ 'the value': value }, await textsOf(name, cluster), [cluster.logDir]);
}

if (import.meta.main) {
  const { found, places } = await findSecrets(process.argv[2] ?? 'regent');
  process.stdout.write(`${found.join('\n')}\n${found.length} traces of secrets in ${places} places\n`);
  process.exitCode = found.length === 0 ? 0 : 1;
}
