/**
 * Resolves cluster.yaml on this workstation. If a file that it names is absent here, the copy on the hosts is kept, so a second
 * workstation needs only cluster.yaml.
 */
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { createSecureContext } from 'node:tls';
import { fileFlags } from '../../../adapters/backup/host-files.ts';
import { isFile } from '../../../util/files.ts';
import { parseNotifyConfig } from '../../../adapters/notify/destinations.ts';
import { readSettingFile } from '../../../adapters/setting-files.ts';
import { cephArtifactPath, imageArtifactPath, imageOnHosts } from '../artifact-paths.ts';
import { controlHostCount, type Engine, type Secrets } from '../deployment.ts';
import { fromBase64 } from '../facts.ts';
import { hostPaths } from '../paths.ts';
import type { Fleet } from '../plan/fleet.ts';
import type { Target } from '../plan/target.ts';
import type { Artifact } from '../server.ts';
import { RegentError, errorMessageOf } from '../../../domain/errors.ts';
import { formats } from '../../../domain/formats.ts';
import { isUrl } from '../../../domain/settings/topics/servers.ts';
import { installationRoot } from '../../../util/installation.ts';
import { chooseStrategy, etcdMinorOf } from '../../../host/versions/compatibility.ts';
import { commandVersion } from '../../../host/versions/manifest.ts';
import { cacheDirectory, nodeImage, packagesOf } from '../../../host/image/image.ts';
import { readRequirements } from '../../../host/image/requirements-file.ts';
import { refuseUnsupported, warnOfUnsupported } from '../../../host/image/unsupported.ts';
import { imageArchive } from '../../../host/image/provide.ts';
import {
  absentArtifact,
  cephArtifact,
  etcdArtifact,
  imageArtifact,
  localBuilder,
  localCephBuilder,
  programArtifacts,
} from './artifacts.ts';
import { refuse } from './cluster-file.ts';
import { resolveEnginePackage, type PackageRequest } from './engine-package.ts';
import { egressModeFor } from '../plan/egress-mode.ts';
import { chooseNetworks, ownNetworks } from '../plan/networks.ts';
import { listedNetworks } from '../../../adapters/egress/listed-networks.ts';
import { hiddenDestinationWarnings } from '../../../domain/egress/own-networks.ts';
import { requireOpenableHostPorts } from '../../../domain/settings/host-ports.ts';
import { requireRoomFor, storeMibFor, type StoreDisk } from '../../../storage/ceph/needs.ts';
import { requireUpgradable } from '../../../operations/upgrade-plan.ts';
import { stillApplied, type KeptSettings } from './kept-settings.ts';

export interface TargetRequest extends Pick<Fleet, 'record' | 'secrets'>, PackageRequest {
  /** Use this workstation's image even if the deployed one has the same inputs, as after `image --renew`. */
  readonly prefersLocalImage: boolean;
  /** In a restore, what the backup's cluster had. */
  readonly restored?: KeptSettings | undefined;
  /** The networks that the hosts use. */
  readonly usedNetworks?: readonly string[];
  /** The least that a control host has for its storage replica. */
  readonly disk?: StoreDisk;
  /** The size of the files that the store must take over, from a backup or from GlusterFS. */
  readonly filesMib?: number | undefined;
  readonly warn: (message: string) => void;
}

const packageFlags = ['mesos', 'calico'].flatMap((engine) => [`${engine}-package`, `${engine}-package-checksum`]);
const workstationOnly = ['hosts', 'ssh-user', 'ssh-config', 'endpoint', 'credentials', 'image', ...packageFlags];

/** Only a local cluster has a state folder, so its format must not decide about servers. Records up to 0.8.0 list it. */
function onServers({ stateFolder: _local, ...others }: Target['release']['formats']): Target['release']['formats'] {
  return others;
}

/**
 * Derives the desired deployment from the cluster file.
 * @throws {RegentError} if a named file is unusable, or this version cannot follow the deployed one
 */
export async function resolveTarget(request: TargetRequest): Promise<Target> {
  const { file, record } = request;
  const { name, floatingAddress = 'none', httpsPort, apiPort, meshPort, meshNetwork } = file.settings;
  const paths = hostPaths(name);
  const hasCeph = file.settings.storage === undefined;
  // A release without logins or CephFS does not have its format, and so refuses to take over.
  const release = {
    formats: { ...onServers(formats), ...(file.settings.logins === true && { logins: 1 }), ...(hasCeph && { ceph: 1 }) },
    etcdMinor: etcdMinorOf(installationRoot),
  };
  requireCompatible(request, release);
  const previous = record?.deployment ?? request.restored?.original;
  const applied = record === null ? { ...request.restored?.applied } : stillApplied(record, file.values);
  const egressMode = egressModeFor(file.settings, previous);
  const egress = applied['egress']?.split(',') ?? file.settings.egress;
  requireOpenableHostPorts({
    ...file.settings,
    egress,
    egressMode,
    listen: `:${httpsPort}`,
    apiListen: `:${apiPort}`,
    standbys: controlHostCount - 1,
  });
  const listed = await listedNetworks(egress);
  const networks = chooseNetworks({ ...file, meshNetwork }, record?.deployment, listed, request.usedNetworks ?? []);
  if (record === null && (networks.pool !== file.pool || networks.meshNetwork !== meshNetwork))
    request.warn(`to avoid the addresses in egress, the cluster gets pool ${networks.pool} and mesh-network ${networks.meshNetwork}`);
  const secrets = readNamedFiles(request);
  if (secrets['file/notify'] !== undefined) await parseNotifyConfig(fromBase64(secrets['file/notify']));
  const { tag, artifact, ...image } = await chooseImage(request, fromBase64(secrets['file/requirements'] ?? ''));
  const mesos = await chooseEngine(request, 'mesos');
  const calico = await chooseEngine(request, 'calico');
  for (const warning of hiddenDestinationWarnings(listed, ownNetworks({ ...networks, calico: calico.engine }))) request.warn(warning);
  const { disk = { freeMib: 0 }, filesMib = 0 } = request;
  const storeMib = storeMibFor(file.settings.storageSize, record?.deployment.ceph?.storeMib, disk, filesMib);
  if (hasCeph && request.restored !== undefined) requireRoomFor(filesMib, storeMib);
  const values = Object.entries(file.values)
    .filter(([flag]) => !workstationOnly.includes(flag))
    .map(([flag, value = '']) => [flag, `file/${flag}` in secrets ? join(paths.config, 'files', flag) : value] as const);
  return {
    ...image,
    release,
    secrets,
    program: programArtifacts(),
    buildHere: localBuilder(image.packages),
    buildCephHere: localCephBuilder(),
    artifacts: [
      etcdArtifact(),
      artifact,
      ...(hasCeph ? [cephArtifact(request.onHosts ?? [])] : []),
      ...mesos.artifacts,
      ...calico.artifacts,
    ],
    deployment: {
      id: record?.deployment.id ?? randomUUID(),
      name,
      version: commandVersion(),
      floatingAddress: floatingAddress === 'none' ? null : floatingAddress,
      ports: { gateway: httpsPort, api: apiPort, mesh: meshPort },
      meshNetwork: networks.meshNetwork,
      pool: networks.pool,
      mesos: mesos.engine,
      calico: calico.engine,
      image: imageOnHosts(paths, tag),
      ...(hasCeph && { ceph: { folder: join(paths.install, cephArtifactPath()), storeMib } }),
      ...(egressMode === 'routed' && { egressMode }),
      ...(Object.keys(applied).length > 0 && { applied }),
      values: Object.fromEntries(values),
    },
  };
}

function requireCompatible({ record }: TargetRequest, release: Target['release']): void {
  if (record === null) return;
  const next = 'Take a backup, run `./regent undeploy FILE`, which keeps the data, and deploy again.';
  if (record.state === 'running') requireUpgradable(record.deployment.name, record.deployment.version, next);
  const supported = { id: commandVersion(), ...release, formats: { ...formats, logins: 1, ceph: 1 } };
  const deployed = { id: record.deployment.version, ...record.release, formats: onServers(record.release.formats) };
  const strategy = chooseStrategy(deployed, supported, []);
  if (strategy === 'restart' && record.state === 'running')
    throw new RegentError(
      'REGENT_OTHER_VERSION',
      `Regent ${commandVersion()} migrates stored data, so it cannot run beside the old version`,
      { next },
    );
}

function keepDeployed<T>({ file, warn }: TargetRequest, flag: string, deployed: T | null | undefined): T {
  const problem = `"${file.values[flag]}" does not exist`;
  if (deployed == null) refuse(file, flag, problem, 'Give a path on this workstation. A relative one starts at the folder of the file.');
  warn(`${file.place(flag)}: ${problem}, so the cluster keeps its copy`);
  return deployed;
}

function readNamedFiles(request: TargetRequest): Secrets {
  const { file } = request;
  const secrets: Record<string, string> = {};
  for (const flag of fileFlags.filter((each) => each in file.values && !workstationOnly.includes(each))) {
    const path = file.values[flag] ?? '';
    if (existsSync(path) && !isFile(path)) refuse(file, flag, `"${path}" is not a regular file`, 'Give the path of a file.');
    const deployed = request.secrets[`file/${flag}`];
    const read = (): string | Buffer =>
      flag === 'requirements'
        ? readRequirements(path, file.place(flag), { text: deployed && fromBase64(deployed), warn: request.warn })
        : readSettingFile(path, file.place(flag));
    secrets[`file/${flag}`] = existsSync(path) ? Buffer.from(read()).toString('base64') : keepDeployed(request, flag, deployed);
  }
  for (const owner of ['tls', 'infra-etcd'].filter((each) => `${each}-cert` in file.values)) {
    // The newline makes an empty file fail the check; `createSecureContext` would treat an empty string as not given.
    const [cert, key] = ['cert', 'key'].map((kind) => `${fromBase64(secrets[`file/${owner}-${kind}`] ?? '')}\n`);
    try {
      createSecureContext({ cert, key });
    } catch (error) {
      refuse(
        file,
        `${owner}-cert`,
        `unusable with ${owner}-key (${errorMessageOf(error)})`,
        'Give a PEM certificate and its unencrypted key.',
      );
    }
  }
  return secrets;
}

async function chooseEngine(request: TargetRequest, name: 'mesos' | 'calico'): Promise<{ engine: Engine; artifacts: readonly Artifact[] }> {
  const { file, record } = request;
  const { settings } = file;
  const kind = settings[name === 'mesos' ? 'mesos' : 'network'] === undefined ? settings[`${name}Engine`] : 'external';
  const flag = `${name}-package`;
  const path = settings[`${name}Package`];
  if (path === undefined) return { engine: { kind, folder: null }, artifacts: [] };
  const { install } = hostPaths(settings.name);
  if (isUrl(path) || existsSync(path)) {
    const { artifact, isRelease } = await resolveEnginePackage(request, name, path);
    return { engine: { kind, folder: join(install, artifact.path), ...(isRelease && { isRelease }) }, artifacts: [artifact] };
  }
  const deployed = record?.deployment[name];
  const folder = keepDeployed(request, flag, deployed?.folder);
  return { engine: { ...deployed, kind, folder }, artifacts: [absentArtifact(relative(install, folder))] };
}

type ImageChoice = Pick<Target, 'imageInputs' | 'packages'> & { readonly tag: string; readonly artifact: Artifact };

async function chooseImage(request: TargetRequest, requirements: string): Promise<ImageChoice> {
  const { file, record, prefersLocalImage } = request;
  if (file.settings.image !== undefined) return ownImage(request, file.settings.image);
  const packages = packagesOf(file.settings, requirements, fromBase64(request.secrets['file/requirements'] ?? ''));
  // Without a cache, the tag depends neither on resolved versions nor on a renewal.
  const imageInputs = nodeImage('/nonexistent', packages, '').tag;
  const local = nodeImage(cacheDirectory(), packages);
  // Otherwise the build checks this.
  if (local.exists) await refuseUnsupported(cacheDirectory(), packages, local.addedLock);
  warnOfUnsupported(cacheDirectory(), packages, request.warn);
  const keepsDeployed = record?.imageInputs === imageInputs && !(prefersLocalImage && local.exists);
  const tag = keepsDeployed ? record.deployment.image.tag : local.tag;
  const artifact = local.exists && tag === local.tag ? imageArtifact(tag, local.path) : absentArtifact(imageArtifactPath(tag));
  return { imageInputs, packages, tag, artifact };
}

function ownImage(request: TargetRequest, path: string): ImageChoice {
  const { file, record } = request;
  const deployed = record?.imageInputs.startsWith('archive ') === true ? record : null;
  if (!existsSync(path)) {
    const { imageInputs, deployment } = keepDeployed(request, 'image', deployed);
    return { imageInputs, packages: null, tag: deployment.image.tag, artifact: absentArtifact(imageArtifactPath(deployment.image.tag)) };
  }
  let archive: ReturnType<typeof imageArchive>;
  try {
    archive = imageArchive(path);
  } catch {
    refuse(file, 'image', `"${path}" is not the archive of a tagged image`, 'Create it with `docker save NAME:TAG`.');
  }
  const imageInputs = `archive ${archive.id}`;
  if (deployed?.deployment.image.tag === archive.tag && deployed.imageInputs !== imageInputs)
    refuse(file, 'image', `the cluster runs another image with the tag "${archive.tag}"`, 'Give the new image a new tag.');
  return { imageInputs, packages: null, tag: archive.tag, artifact: imageArtifact(archive.tag, path) };
}
