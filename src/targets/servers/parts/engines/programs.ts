/** Finds the programs of Mesos and Calico: in an uploaded folder, or where a package has installed them. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { MachineError, UsageError } from '../../../../domain/errors.ts';
import type { Deployment } from '../../deployment.ts';
import type { Prerequisite } from '../../part.ts';
import { attempt } from '../../../../util/attempt.ts';

type EngineName = 'mesos' | 'calico';

const architecture = process.arch === 'arm64' ? 'arm64' : 'amd64';
const inBin = (...names: readonly string[]): readonly string[] => names.flatMap((name) => [`sbin/${name}`, `bin/${name}`, name]);

/** Paths below an installation prefix. Apache's packages use sbin, and clusterd's use bin. */
const locations = {
  'mesos-master': inBin('mesos-master'),
  'mesos-agent': inBin('mesos-agent'),
  'mesos-containerizer': ['libexec/mesos/mesos-containerizer', 'mesos-containerizer'],
  'calico-felix': inBin('calico-felix', 'calico-node'),
  calico: [...inBin('calico'), `bin/cni/${architecture}/calico`, 'lib/cni/calico'],
} as const;

type ProgramName = keyof typeof locations;

const engines = {
  mesos: {
    programs: ['mesos-master', 'mesos-agent', 'mesos-containerizer'],
    prefixes: ['/usr/local', '/usr'],
    fix:
      'Install clusterd, the maintained successor of Apache Mesos, from https://rpm.aventer.biz (package aventer-mesos), ' +
      'or set mesos-package to its .deb file or to an installation folder. For an evaluation, set "mesos-engine: embedded".',
  },
  calico: {
    programs: ['calico-felix', 'calico'],
    prefixes: ['/opt/cni', '/usr/local', '/usr'],
    fix:
      'Get Calico 3.31 or later from https://github.com/projectcalico/calico/releases, and set calico-package to a folder with the CNI ' +
      'plugin (calico) and Felix (calico-felix, its .deb files, or calico-node). For an evaluation, set "calico-engine: embedded".',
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

/** Runs on the workstation. @throws {UsageError} unless `path` has Debian packages or all of the engine's programs */
export function checkEnginePackage(engine: EngineName, path: string): void {
  const { programs, fix } = engines[engine];
  const files = statSync(path).isDirectory() ? readdirSync(path) : [path];
  if (files.some((file) => file.endsWith('.deb'))) return;
  const missing = programs.filter((program) => !pathsOf(program, prefixesIn(path)).some(isExecutable));
  if (missing.length > 0)
    throw new UsageError(`${engine}-package: "${path}" has no .deb file and no executable ${missing.join(', ')}`, { next: fix });
}
