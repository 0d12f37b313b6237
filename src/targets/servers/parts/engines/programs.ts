/** Finds the programs of Mesos and Calico: in an uploaded folder, or where a package has installed them. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { MachineError, UsageError } from '../../../../domain/errors.ts';
import type { Deployment } from '../../deployment.ts';
import type { Prerequisite } from '../../part.ts';
import { attempt } from '../../../../util/attempt.ts';
import { readStart } from '../../../../util/files.ts';

export type EngineName = 'mesos' | 'calico';

const architecture = process.arch === 'arm64' ? 'arm64' : 'amd64';
const inBin = (...names: readonly string[]): readonly string[] => names.flatMap((name) => [`sbin/${name}`, `bin/${name}`, name]);

/** Paths below an installation prefix. Apache's packages use sbin, and clusterd's use bin. */
const locations = {
  'mesos-master': inBin('mesos-master'),
  'mesos-agent': inBin('mesos-agent'),
  'mesos-containerizer': ['libexec/mesos/mesos-containerizer', 'mesos-containerizer'],
  'calico-felix': [...inBin('calico-felix', 'calico-node'), 'node/calico'],
  calico: [...inBin('calico'), `bin/cni/${architecture}/calico`, 'lib/cni/calico'],
} as const;

type ProgramName = keyof typeof locations;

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

const pathsOf = (program: ProgramName, prefixes: readonly string[]): readonly string[] =>
  prefixes.flatMap((prefix) => locations[program].map((path) => join(prefix, path)));
const prefixesIn = (folder: string): readonly string[] => ['', 'usr', 'usr/local', 'opt/cni'].map((prefix) => join(folder, prefix));

function isExecutable(path: string): boolean {
  const status = attempt(() => statSync(path));
  return status !== null && status.isFile() && (status.mode & 0o100) !== 0;
}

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

/** Whether it is an ELF file for another processor than x86-64. */
function isForeign(path: string): boolean {
  const [machineOffset, x86_64] = [18, 62];
  const header = readStart(path, machineOffset + 2);
  return (
    header.length > machineOffset + 1 && header.toString('latin1', 0, 4) === '\x7fELF' && header.readUInt16LE(machineOffset) !== x86_64
  );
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
  const found = programs.map((program) => pathsOf(program, prefixesIn(path)).find(isExecutable));
  const missing = programs.filter((_, k) => found[k] === undefined);
  if (missing.length > 0)
    throw new UsageError(`${engine}-package: "${shown}" has no .deb file and no executable ${missing.join(', ')}`, { next: fix });
  const foreign = programs.filter((_, k) => isForeign(found[k] ?? ''));
  if (foreign.length > 0)
    throw new UsageError(`${engine}-package: "${shown}" has ${foreign.join(', ')} for another architecture than x86-64`, {
      next: 'Use the amd64 build.',
    });
}
