/** The test files of `npm test`. The selection is the same on every system, so a run on Linux covers what runs elsewhere. */
import { globSync } from 'node:fs';
import { sep } from 'node:path';
import { installationRoot } from '../../src/util/installation.ts';

/** Patterns under test/unit, by the reason why only `./regent test` runs them. */
export const linuxOnly: Readonly<Record<string, readonly string[]>> = {
  'test code that runs only on Linux hosts': ['{launcher,image,local,deploy}/**/*', 'cni/hostile', 'compile-cache'],
  'need Bash, Python, OpenSSH or other Unix programs': [
    'cli/{conditions,config-input,hints,image-archive,leave}',
    'docker/command-runner',
    'ssh/{certificates,scripts}',
    'schedule',
    'util/*',
  ],
  'need Unix sockets or several loopback addresses': [
    'adapters/{errors,readiness}',
    'cli/{docker,etcd-operations,orders,rotate,upgrade-deployment}',
    'docker/{api-version,client}',
  ],
  'need POSIX signals, users or file modes': [
    'cli/{frozen,log-in,logs}',
    'demo/demo',
    'inspector/{command,recording}',
    'store/{infra-etcd,key-file}',
    'prerequisites',
  ],
  'use /proc, /run or other Linux paths': [
    'adapters/{mesos-containers,slow-store}',
    'backup/input',
    'cli/{cluster-selection,deployed,down,environment,join-mesos,report}',
    'store/daemon-lock',
    'mutants',
  ],
  'assume POSIX path syntax': ['test-tiers', 'docs/*', 'cli/{commands-in-docs,names,settings-sources}', 'inspector/chart'],
  "need the pinned Node's OpenSSL version": ['adapters/mesos-agent'],
  'need Temporal, which some builds of Node omit': ['backup/{scheduler,time-of-day}'],
};

/** Sorted, relative to the checkout, and with forward slashes on every system. */
function testFiles(patterns: readonly string[]): readonly string[] {
  const globs = patterns.map((pattern) => `test/${pattern}.test.ts`);
  return globSync(globs, { cwd: installationRoot })
    .map((file) => file.replaceAll(sep, '/'))
    .toSorted();
}

export const unitFiles = (patterns: readonly string[]): readonly string[] => testFiles(patterns.map((pattern) => `unit/${pattern}`));

/** @param folders under test/ */
export function portableFiles(folders: readonly string[]): readonly string[] {
  const excluded = new Set(unitFiles(Object.values(linuxOnly).flat()));
  return testFiles(folders.map((folder) => `${folder}/**/*`)).filter((file) => !excluded.has(file));
}
