/** Turns the value of `calico-bin` into a folder with `calico`, `calico-ipam` and `calico-felix`. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError, errorMessageOf } from '../../domain/errors.ts';
import { attempt } from '../../util/attempt.ts';
import { shellQuote } from '../../util/shell.ts';
import type { Programs } from '../needs/needs.ts';
import { fillOnce, sha256Of } from './cache.ts';
import { unpackCalicoRelease } from './calico-release.ts';
import { felixArguments, isForeign, libelf, libpcap, libpcapName, programIn } from './programs.ts';

const next =
  'Give release-vX.Y.Z.tgz (3.31 to 3.33) from https://github.com/projectcalico/calico/releases, or a folder with the CNI plugin ' +
  '(calico) and Felix (calico-felix or calico-node).';

export const isCalicoFolder = (path: string): boolean =>
  ['calico', 'calico-ipam', 'calico-felix'].every((program) => existsSync(join(path, program)));

/** The libraries that Felix needs, if it comes from a release. */
export const calicoLibraries = (source: string | undefined): Programs =>
  source === undefined || !existsSync(source) || isCalicoFolder(source) ? {} : { [libpcap]: 'libpcap0.8', [libelf]: 'libelf1' };

/**
 * Creates such a folder below `parent`, unless it exists. It has a copy of an archive's programs, or links to those of a folder.
 *
 * @param source the absolute path of a release archive, or of a folder in a layout that `deploy` takes
 * @throws {UsageError} if it is neither
 */
export async function provideCalicoFolder(source: string, parent: string): Promise<string> {
  try {
    const status = attempt(() => statSync(source));
    if (status === null) throw new Error('no such file or folder');
    if (!status.isFile() && !status.isDirectory()) throw new Error('neither a regular file nor a folder');
    const digest = status.isFile() ? await sha256Of(source) : createHash('sha256').update(programsIn(source).join('\0')).digest('hex');
    const target = join(parent, digest.slice(0, 16));
    await fillOnce(target, async (folder, scratch) => {
      const programs = status.isFile() ? join(folder, 'release') : source;
      if (status.isFile()) await unpackCalicoRelease(source, programs, scratch);
      const [plugin = '', felix = ''] = programsIn(programs).map((path) => (status.isFile() ? target + path.slice(folder.length) : path));
      // The IPAM plugin is the CNI plugin under another name.
      for (const name of ['calico', 'calico-ipam']) symlinkSync(plugin, join(folder, name));
      mkdirSync(join(folder, 'libraries'));
      symlinkSync(libpcap, join(folder, 'libraries', libpcapName));
      const command = [felix, ...felixArguments(felix).run].map((word) => shellQuote(word)).join(' ');
      const script = `#!/bin/sh\nexport LD_LIBRARY_PATH=${shellQuote(join(target, 'libraries'))}\nexec ${command} "$@"\n`;
      writeFileSync(join(folder, 'calico-felix'), script, { mode: 0o755, flush: true });
    });
    return target;
  } catch (error) {
    throw new UsageError(`--calico-bin: "${source}": ${errorMessageOf(error)}`, { next });
  }
}

/** The paths of the CNI plugin and of Felix. */
function programsIn(folder: string): readonly string[] {
  return (['calico', 'calico-felix'] as const).map((program) => {
    const path = programIn(folder, program);
    if (path === undefined) throw new Error(`it has no program ${program}`);
    if (isForeign(path)) throw new Error(`its ${program} is for another architecture than x86-64`);
    return path;
  });
}
