/** How to run the real Felix, which Calico ships as a program of its own or as part of a larger one. */
import { basename, join } from 'node:path';
import type { Program } from '../../../../provision/program.ts';
import type { Deployment, Host } from '../../deployment.ts';
import type { HookContext, Package, Placement } from '../../part.ts';
import type { HostPaths } from '../../paths.ts';
import { ensureLink } from './link.ts';
import { findProgram } from './programs.ts';

const libraries = '/usr/lib/x86_64-linux-gnu';
const libpcap = join(libraries, 'libpcap.so.0.8');

/** Felix from Calico's node image is built on Red Hat's system, where this library has another name than on Debian. */
const libpcapAlias = (paths: HostPaths): string => join(paths.config, 'felix-libraries/libpcap.so.1');

export function felixPackages(deployment: Deployment, host: Host): readonly Package[] {
  if (deployment.calico.isRelease !== true) return [];
  const suffix = host.debian >= 13 ? 't64' : '';
  return [
    { name: `libpcap0.8${suffix}`, provides: libpcap },
    { name: `libelf1${suffix}`, provides: join(libraries, 'libelf.so.1') },
  ];
}

function argumentsOf(path: string): { readonly run: readonly string[]; readonly version: readonly string[] } {
  if (basename(path) === 'calico-node') return { run: ['-felix'], version: ['-v'] };
  return basename(path) === 'calico' ? { run: ['component', 'felix'], version: ['version'] } : { run: [], version: ['--version'] };
}

export function felixCommand({ deployment, paths }: Placement): Required<Pick<Program, 'command' | 'env'>> {
  const path = findProgram(deployment, 'calico', 'calico-felix');
  const env = deployment.calico.isRelease === true ? { LD_LIBRARY_PATH: join(libpcapAlias(paths), '..') } : {};
  return { command: [path, ...argumentsOf(path).run], env };
}

/** Provides the libraries, and runs Felix and the CNI plugin once. Rejects with their error output. */
export async function tryCalico(context: HookContext): Promise<void> {
  const { deployment, paths, run } = context;
  if (deployment.calico.isRelease === true) ensureLink(libpcapAlias(paths), libpcap);
  const felix = findProgram(deployment, 'calico', 'calico-felix');
  await run(felix, argumentsOf(felix).version, { env: felixCommand(context).env });
  await run(findProgram(deployment, 'calico', 'calico'), [basename(felix) === 'calico' ? 'version' : '-v']);
}
