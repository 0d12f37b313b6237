/** How to run the real Felix on a server. */
import { basename, join } from 'node:path';
import { felixArguments, libelf, libpcap, libpcapName } from '../../../../host/engines/programs.ts';
import type { Program } from '../../../../host/program.ts';
import type { Deployment, Host } from '../../deployment.ts';
import type { HookContext, Package, Placement } from '../../part.ts';
import type { HostPaths } from '../../paths.ts';
import { ensureLink } from './link.ts';
import { findProgram } from './programs.ts';

const libpcapAlias = (paths: HostPaths): string => join(paths.config, 'felix-libraries', libpcapName);

export function felixPackages(deployment: Deployment, host: Host): readonly Package[] {
  if (deployment.calico.isRelease !== true) return [];
  const suffix = host.debian >= 13 ? 't64' : '';
  return [
    { name: `libpcap0.8${suffix}`, provides: libpcap },
    { name: `libelf1${suffix}`, provides: libelf },
  ];
}

export function felixCommand({ deployment, paths }: Placement): Required<Pick<Program, 'command' | 'env'>> {
  const path = findProgram(deployment, 'calico', 'calico-felix');
  const env = deployment.calico.isRelease === true ? { LD_LIBRARY_PATH: join(libpcapAlias(paths), '..') } : {};
  return { command: [path, ...felixArguments(path).run], env };
}

/** Provides the libraries, and runs Felix and the CNI plugin once. Rejects with their error output. */
export async function tryCalico(context: HookContext): Promise<void> {
  const { deployment, paths, run } = context;
  if (deployment.calico.isRelease === true) ensureLink(libpcapAlias(paths), libpcap);
  const felix = findProgram(deployment, 'calico', 'calico-felix');
  await run(felix, felixArguments(felix).version, { env: felixCommand(context).env });
  await run(findProgram(deployment, 'calico', 'calico'), [basename(felix) === 'calico' ? 'version' : '-v']);
}
