/** Where the packages of Mesos and Calico have their programs, and how to run Felix. */
import { statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { attempt } from '../../util/attempt.ts';
import { readStart } from '../../util/files.ts';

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

export type ProgramName = keyof typeof locations;

export const pathsOf = (program: ProgramName, prefixes: readonly string[]): readonly string[] =>
  prefixes.flatMap((prefix) => locations[program].map((path) => join(prefix, path)));
export const prefixesIn = (folder: string): readonly string[] => ['', 'usr', 'usr/local', 'opt/cni'].map((prefix) => join(folder, prefix));

export function isExecutable(path: string): boolean {
  const status = attempt(() => statSync(path));
  return status !== null && status.isFile() && (status.mode & 0o100) !== 0;
}

export const programIn = (folder: string, program: ProgramName): string | undefined =>
  pathsOf(program, prefixesIn(folder)).find(isExecutable);

/** Whether it is an ELF file for another processor than x86-64. */
export function isForeign(path: string): boolean {
  const [machineOffset, x86_64] = [18, 62];
  const header = readStart(path, machineOffset + 2);
  return (
    header.length > machineOffset + 1 && header.toString('latin1', 0, 4) === '\x7fELF' && header.readUInt16LE(machineOffset) !== x86_64
  );
}

/** The libraries that Felix from Calico's node image links. It is built on Red Hat's system, where the first is named `libpcapName`. */
export const libpcap = '/usr/lib/x86_64-linux-gnu/libpcap.so.0.8';
export const libelf = '/usr/lib/x86_64-linux-gnu/libelf.so.1';
export const libpcapName = 'libpcap.so.1';

/** Calico ships Felix as a program of its own or as part of a larger one. */
export function felixArguments(path: string): { readonly run: readonly string[]; readonly version: readonly string[] } {
  if (basename(path) === 'calico-node') return { run: ['-felix'], version: ['-v'] };
  return basename(path) === 'calico' ? { run: ['component', 'felix'], version: ['version'] } : { run: [], version: ['--version'] };
}
