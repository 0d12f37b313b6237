/** Turns `mesos-package` or `calico-package` into an artifact: a folder or .deb file as it is, a download or an archive through a cache. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { RegentError, errorMessageOf } from '../../../domain/errors.ts';
import { isUrl } from '../../../domain/settings/topics/servers.ts';
import { fillOnce, sha256Of } from '../../../host/engines/cache.ts';
import { unpackCalicoRelease } from '../../../host/engines/calico-release.ts';
import { isFile, readStart } from '../../../util/files.ts';
import { workstationCache } from '../access/cache.ts';
import { checkEnginePackage, type EngineName } from '../parts/engines/programs.ts';
import type { Artifact } from '../server.ts';
import { absentArtifact, engineArtifact, folderArtifact } from './artifacts.ts';
import { refuse, type ClusterFile } from './cluster-file.ts';
import { download, shownUrl } from './download.ts';

export interface PackageRequest {
  readonly file: ClusterFile;
  /** The artifacts that some host has. These are not downloaded again. */
  readonly onHosts?: readonly string[];
  readonly onDetail?: (text: string) => void;
}

const advice = {
  mesos: 'Give a .deb file or its URL, or a folder with .deb files or with the programs.',
  calico: "Give Calico's release-vX.Y.Z.tgz or its URL, or a folder with .deb files or with the programs.",
};
const debMagic = '!<arch>\n';

/** @param source a URL, or a path that exists @throws {RegentError} that names the key, unless a download fails */
export async function resolveEnginePackage(
  request: PackageRequest,
  engine: EngineName,
  source: string,
): Promise<{ readonly artifact: Artifact; readonly isRelease: boolean }> {
  const { file, onHosts = [] } = request;
  const flag = `${engine}-package`;
  const url = isUrl(source) ? new URL(source) : null;
  const shown = url === null ? source : shownUrl(url);
  const isDeb = shown.endsWith('.deb');
  const expected = file.settings[`${engine}PackageChecksum`];
  const requireChecksum = (actual: string): void => {
    if (expected === undefined || actual === expected) return;
    const next =
      'Compare it with the checksum that the makers publish. If that is the one in the file, this copy is incomplete or altered.';
    refuse(file, `${flag}-checksum`, `"${shown}" has the SHA-256 ${actual}`, next);
  };

  try {
    if (url === null && !isFile(source) && expected !== undefined)
      refuse(file, `${flag}-checksum`, `"${source}" is not a regular file`, 'Remove the key.');
    if (url === null && (isDeb || !isFile(source))) {
      if (expected !== undefined) requireChecksum(await sha256Of(source));
      checkEnginePackage(engine, source);
      return {
        artifact: (await engineArtifact(engine, source)) ?? refuse(file, flag, `"${source}" has no files`, advice[engine]),
        isRelease: false,
      };
    }
    if (engine === 'mesos' && !isDeb) refuse(file, flag, `"${shown}" is not a .deb file`, advice.mesos);

    const digest = url !== null && expected !== undefined ? expected : await sha256Of(source);
    requireChecksum(digest);
    const path = `engines/${engine}-${digest.slice(0, 12)}`;
    const cached = join(workstationCache(), 'engines', `${engine}-${digest}`);
    if (!existsSync(cached) && onHosts.includes(path)) return { artifact: absentArtifact(path), isRelease: !isDeb };
    await fillOnce(cached, async (folder, scratch) => {
      const copy = url === null ? source : isDeb ? join(folder, `${engine}.deb`) : join(scratch, 'download');
      if (url !== null) {
        await download(url, copy, (mib) => request.onDetail?.(`downloading ${shown}: ${mib} MiB`));
        requireChecksum(await sha256Of(copy));
      }
      request.onDetail?.(`reading ${shown}`);
      if (!isDeb) await unpackCalicoRelease(copy, folder, scratch);
      else if (readStart(copy, debMagic.length).toString() !== debMagic) throw new Error('not a Debian package');
      checkEnginePackage(engine, folder, shown);
    });
    return { artifact: folderArtifact(path, cached), isRelease: !isDeb };
  } catch (error) {
    if (error instanceof RegentError) throw error;
    return refuse(file, flag, `"${shown}": ${errorMessageOf(error)}`, advice[engine]);
  }
}
