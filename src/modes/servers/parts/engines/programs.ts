/** Finds the programs of Mesos and Calico: in an uploaded folder, or where a package has installed them. */
import { readdirSync, statSync } from 'node:fs';
import { MachineError, UsageError } from '../../../../domain/errors.ts';
import type { Deployment } from '../../deployment.ts';
import type { Prerequisite } from '../../part.ts';
import { isExecutable, isForeign, pathsOf, prefixesIn, programIn, type ProgramName } from '../../../../host/engines/programs.ts';

export type EngineName = 'mesos' | 'calico';

const engines = {
  mesos: {
    programs: ['mesos-master', 'mesos-agent', 'mesos-containerizer'],
    prefixes: ['/usr/local', '/usr'],
    fix:
      'Install clusterd, the maintained successor of Apache Mesos, from https://rpm.aventer.biz (package aventer-mesos), ' +
      'or set mesos-package to its .deb file or to an installation folder. It has no package for Debian 13. ' +
      'For an evaluation, set "mesos-engine: embedded".',
  },
  calico: {
    programs: ['calico-felix', 'calico'],
    prefixes: ['/opt/cni', '/usr/local', '/usr'],
    fix:
      'Set calico-package to release-vX.Y.Z.tgz (3.31 to 3.33) from https://github.com/projectcalico/calico/releases, or to a folder ' +
      'with the CNI plugin (calico) and Felix (calico-felix or calico-node). For an evaluation, set "calico-engine: embedded".',
  },
} as const;

/** The path of an engine's program on this host. @throws {MachineError} if the program is missing */
export function findProgram(deployment: Deployment, engine: EngineName, program: ProgramName): string {
  const { folder } = deployment[engine];
  const { prefixes, fix } = engines[engine];
  const path = pathsOf(program, [...(folder === null ? [] : prefixesIn(folder)), ...prefixes]).find(isExecutable);
  if (path === undefined) throw new MachineError(`${program} is neither installed nor in ${engine}-package`, { next: fix });
  return path;
}

/** A fingerprint of a program, which changes when a package replaces it in place. */
export function buildOf(path: string): string {
  const { size, mtimeMs } = statSync(path);
  return `${size}@${mtimeMs}`;
}

export function requireInstalled(deployment: Deployment, engine: EngineName, program: ProgramName): readonly Prerequisite[] {
  const { kind, folder } = deployment[engine];
  const { prefixes, fix } = engines[engine];
  return kind === 'installed' && folder === null
    ? [{ anyOf: pathsOf(program, prefixes), message: `${program} is not installed`, fix }]
    : [];
}

/**
 * Runs on the workstation.
 *
 * @param shown names the package in an error
 * @throws {UsageError} unless `path` has Debian packages, or all of the engine's programs for the hosts' architecture
 */
export function checkEnginePackage(engine: EngineName, path: string, shown = path): void {
  const { programs, fix } = engines[engine];
  const files = statSync(path).isDirectory() ? readdirSync(path) : [path];
  if (files.some((file) => file.endsWith('.deb'))) return;
  const found = programs.map((program) => programIn(path, program));
  const missing = programs.filter((_, k) => found[k] === undefined);
  if (missing.length > 0)
    throw new UsageError(`${engine}-package: "${shown}" has no .deb file and no executable ${missing.join(', ')}`, { next: fix });
  const foreign = programs.filter((_, k) => isForeign(found[k] ?? ''));
  if (foreign.length > 0)
    throw new UsageError(`${engine}-package: "${shown}" has ${foreign.join(', ')} for another architecture than x86-64`, {
      next: 'Use the amd64 build.',
    });
}
