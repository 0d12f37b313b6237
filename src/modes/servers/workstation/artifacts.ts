/** Describes files of this workstation as artifacts. They are streamed from where they are, without compression. */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { createReadStream, existsSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { exitOf } from '../../../util/process.ts';
import { cephArtifactPath, etcdArtifactPath, etcdPrograms, imageArtifactPath, imageFile } from '../artifact-paths.ts';
import type { Target } from '../plan/target.ts';
import type { Archive, Artifact } from '../server.ts';
import { MachineError } from '../../../domain/errors.ts';
import { formats } from '../../../domain/formats.ts';
import { installationRoot } from '../../../util/installation.ts';
import { filesUnder, idOf, moduleFiles, modulesIdOf, nodeFiles, ownFiles, pageFiles } from '../../../host/versions/contents.ts';
import { commandVersion } from '../../../host/versions/manifest.ts';
import type { Manifest } from '../../../host/versions/manifest.ts';
import { cacheDirectory, nodeImage } from '../../../host/image/image.ts';
import { cephRootName, provideCeph } from '../../../storage/ceph/programs.ts';
import { provideImage } from '../../../host/image/provide.ts';

/** tar options that normalize owners and modes, so that services under other accounts can read the files whatever this user's umask. */
const normalized = ['--dereference', '--owner=0', '--group=0', '--numeric-owner', '--mode=u=rwX,go=rX', '--record-size=256K'];

function pack(folder: string, files: readonly string[], options: readonly string[] = []): Archive {
  const args = ['--create', '--file=-', '--directory', folder, ...normalized, ...options, '--null', '--files-from=-'];
  const tar = spawn('tar', args, { env: { PATH: process.env['PATH'] } });
  tar.stdin.on('error', () => undefined).end(files.join('\0'));
  const finished = exitOf(tar).then(({ exitCode, stderr }) => {
    // Status 1 is a warning that even a new hard link to a file causes.
    if (exitCode !== 0 && exitCode !== 1) throw new MachineError(`cannot read ${folder}: ${stderr.trim()}`);
  });
  return { stream: tar.stdout, finished };
}

/** An artifact made of local files. They are listed lazily, only if a host lacks the artifact. */
function fromFiles(path: string, folder: string, list: () => readonly string[], options?: readonly string[]): Artifact {
  let files: readonly string[] | undefined;
  let sizeMib: number | undefined;
  return {
    path,
    get sizeMib() {
      return (sizeMib ??= (files ??= list()).reduce((sum, file) => sum + statSync(join(folder, file)).size, 0) / 2 ** 20);
    },
    pack: () => pack(folder, (files ??= list()), options),
  };
}

export const folderArtifact = (path: string, folder: string): Artifact => fromFiles(path, folder, () => filesUnder(folder, '.', /^$/));

/** An artifact that must come from a host. Its size is an estimate. */
export const absentArtifact = (path: string): Artifact => ({ path, sizeMib: path.startsWith('images/') ? 600 : 100, pack: null });

/**
 * Returns the artifacts of Regent's program. Node and its modules change less often than the sources, so they are an artifact of their own.
 */
export function programArtifacts(): readonly Artifact[] {
  const root = installationRoot;
  const id = commandVersion();
  const modules = fromFiles(`modules/${modulesIdOf(root)}`, root, () => {
    if (process.arch !== 'x64')
      throw new MachineError(`this workstation's Node is for ${process.arch}, and cannot run on the hosts`, {
        next: 'Run this command on an x86-64 machine, such as one of the hosts.',
      });
    return [...nodeFiles(root), ...moduleFiles(root)];
  });
  const packSources = (): Archive => {
    const { stream, finished } = pack(root, [...ownFiles(root), ...pageFiles(root)]);
    const requireUnchanged = (): void => {
      if (idOf(root) !== id) throw new MachineError(`the files in ${root} changed during this command`, { next: 'Repeat the command.' });
    };
    return { stream, finished: finished.then(requireUnchanged) };
  };
  const manifest = JSON.stringify({ id, formats, bootId: '' } satisfies Manifest);
  return [
    modules,
    { path: `versions/${id}`, sizeMib: 0, pack: packSources, assembly: { modules: modules.path, etcd: etcdArtifactPath(), manifest } },
  ];
}

export function etcdArtifact(): Artifact {
  const stamp = join(cacheDirectory(), 'bin/etcd.stamp');
  const isBuilt = existsSync(stamp) && readFileSync(stamp, 'utf8') === basename(nodeImage().etcdPath);
  return isBuilt ? fromFiles(etcdArtifactPath(), dirname(stamp), () => etcdPrograms) : absentArtifact(etcdArtifactPath());
}

export function imageArtifact(tag: string, archive: string): Artifact {
  return fromFiles(imageArtifactPath(tag), dirname(archive), () => [basename(archive)], [`--transform=s/.*/${imageFile}/`]);
}

/** A function that builds etcd and the image on this workstation. `undefined` without root and the tools that `regent image` installs. */
export function localBuilder(packages: Target['packages']): Target['buildHere'] {
  const hasTools = ['/usr/bin/mmdebstrap', join(cacheDirectory(), 'python/bin/pip')].every((path) => existsSync(path));
  if (packages === null || process.getuid?.() !== 0 || !hasTools) return undefined;
  return async () => {
    const { tag, path } = await provideImage(undefined, packages, (_, work) => work());
    return { tag, artifacts: [etcdArtifact(), imageArtifact(tag, path)] };
  };
}

/** The hosts' own copy comes first, so that a new host gets the same build as the others. */
export function cephArtifact(onHosts: readonly string[]): Artifact {
  const [path, folder] = [cephArtifactPath(), join(cacheDirectory(), cephRootName())];
  return existsSync(folder) && !onHosts.includes(path) ? folderArtifact(path, folder) : { ...absentArtifact(path), sizeMib: 150 };
}

/** Like `localBuilder`, for Ceph. */
export function localCephBuilder(): Target['buildCephHere'] {
  if (process.getuid?.() !== 0 || !existsSync('/usr/bin/mmdebstrap')) return undefined;
  return async () => folderArtifact(cephArtifactPath(), await provideCeph(cacheDirectory(), () => undefined));
}

/** A Mesos or Calico package as an artifact, named after its content. `null` if the path has no files. */
export async function engineArtifact(engine: string, path: string): Promise<Artifact | null> {
  const [folder, top] = statSync(path).isDirectory() ? [path, '.'] : [dirname(path), basename(path)];
  const files = filesUnder(folder, top, /^\.(git|installed)$/);
  const hash = createHash('sha256');
  for (const file of files) {
    hash.update(`\0${file}\0${statSync(join(folder, file)).mode & 0o100}\0`);
    for await (const chunk of createReadStream(join(folder, file), { highWaterMark: 2 ** 20 })) hash.update(chunk as Buffer);
  }
  return files.length === 0 ? null : fromFiles(`engines/${engine}-${hash.digest('hex').slice(0, 12)}`, folder, () => files);
}
