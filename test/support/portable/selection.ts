/** The test files of `npm test`. The selection is the same on every system, so a run on Linux covers what runs elsewhere. */
import { globSync } from 'node:fs';
import { sep } from 'node:path';
import { installationRoot } from '../../../src/util/installation.ts';

/** Patterns under test/unit, by the reason why only `./regent test` runs them. */
export const linuxOnly: Readonly<Record<string, readonly string[]>> = {
  'test code that runs only on Linux hosts': [
    '{launcher,provision,targets/servers}/**/*',
    'targets/local/!(compare-etcd|final-snapshot)',
    'protocols/cni/hostile',
    'verify/listeners',
  ],
  'need Bash, Python, OpenSSH or other Unix programs': [
    'cli/{hints,leave}',
    'config/config-input',
    'verify/conditions',
    'adapters/docker/command-runner',
    'adapters/ssh/{certificates,scripts}',
    'support/{find-secrets,schedule,test-changed,test-resume}',
    'util/{compile-cache,files,lock,process}',
  ],
  'need Unix sockets or several loopback addresses': [
    'adapters/{errors,readiness}',
    'cli/{drain,interrupted-checks,rotate,set-role}',
    'daemon/job-actions',
    'targets/{external/upgrade-deployment,operations/etcd-operations}',
    'adapters/docker/{api-version,client}',
  ],
  'need POSIX signals, users or file modes': [
    'targets/ssh/log-in',
    'demo/demo',
    'inspector/{command,recording}',
    'adapters/store/{infra-etcd,key-file}',
    'support/prerequisites',
  ],
  'use /proc, /run or other Linux paths': [
    'adapters/{mesos-containers,store/slow-store}',
    'adapters/backup/input',
    'targets/backup/settings',
    'cli/{cluster-selection,deployed,down,environment,report}',
    'adapters/store/daemon-lock',
    'support/mutants',
  ],
  'assume POSIX path syntax': [
    'support/test-{areas,tiers}',
    'docs/*',
    'cli/{commands-in-docs,names}',
    'config/{data-entries,settings-sources}',
    'inspector/chart',
  ],
  "need the pinned Node's OpenSSL version": ['adapters/mesos-agent'],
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
