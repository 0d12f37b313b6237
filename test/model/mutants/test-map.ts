/** Which test files run for a mutant. The quickest come first, since the first catch ends the search. */
import { globSync } from 'node:fs';
import { join } from 'node:path';

const root = join(import.meta.dirname, '../../..');

const gateway = (...names: readonly string[]): readonly string[] => names.map((name) => `contract/gateway/${name}`);
const store = [
  'contract/store/cluster-store',
  'unit/adapters/store/slow-store',
  'unit/adapters/etcd/refusal',
  'contract/ports/cluster-store',
  'contract/store/tampering',
];
const shell = ['contract/ports/node-shell'];

/** By path under src/, without extension. The longest matching prefix applies. */
const mapped: Readonly<Record<string, readonly string[]>> = {
  domain: ['unit/machines/cluster'],
  machines: [
    'model/scenarios/failover',
    'unit/machines/cluster',
    'model/statecharts/structure',
    'model/sim/quorum-loss',
    'model/sim/maintenance',
    'model/sim/kernels',
  ],
  'domain/fence': ['unit/actors/fence', 'unit/daemon/fence'],
  'domain/jupyter/kernel-lease': ['model/sim/kernels'],
  'domain/storage/fencing': ['model/sim/keepers', 'model/statecharts/fencing'],
  'domain/containers/share-marker': ['model/sim/share-marker', 'model/statecharts/marker'],
  'machines/cluster/folders': ['model/sim/share-marker'],
  'actors/marker': ['model/sim/share-marker'],
  'domain/jobs': ['model/sim/jobs', 'unit/domain/jobs/job-decisions', 'unit/daemon/job-actions'],
  'domain/daemon-lease': ['unit/adapters/store/daemon-lock', 'model/statecharts/daemon-lease'],
  'machines/lease': ['model/statecharts/daemon-lease', 'unit/adapters/store/daemon-lock', 'model/sim/slow-host'],
  'actors/lease': ['unit/adapters/store/daemon-lock', 'unit/adapters/store/slow-store'],
  'machines/changes/local-change': ['model/statecharts/local-change'],
  'domain/changes/local-plan': ['model/statecharts/local-change'],
  'domain/backup': ['model/statecharts/backups', 'model/sim/backups', 'unit/machines/backups', 'unit/operations/backup/choice'],
  'machines/backups': ['model/statecharts/backups', 'model/sim/backups', 'unit/machines/backups'],
  'actors/backup': ['model/sim/backups', 'unit/machines/backups'],
  'machines/jobs': ['model/sim/jobs'],
  'actors/job': ['model/sim/jobs'],
  'actors/etcd': ['model/sim/etcd-clients', 'model/sim/latency'],
  'actors/failover': ['model/sim/latency'],
  'actors/etcd-recovery': ['unit/actors/etcd', 'model/sim/recovery', 'model/sim/quorum-loss'],
  'domain/etcd/recovery-plan': ['model/statecharts/recovery', 'model/sim/recovery', 'model/sim/quorum-loss'],
  'domain/etcd/recovery-survey': ['model/statecharts/recovery', 'model/sim/recovery', 'model/sim/quorum-loss'],
  'machines/cluster/context': [
    'unit/machines/container-inputs',
    'model/sim/recovery',
    'unit/machines/cluster',
    'model/sim/maintenance',
    'model/sim/kernels',
  ],
  'domain/events': ['unit/domain/events/events', 'unit/machines/cluster'],
  'domain/settings': ['unit/domain/settings/settings', 'unit/machines/cluster'],
  'domain/egress': ['unit/domain/egress/egress', 'unit/config/config-input'],
  'adapters/egress': ['contract/egress'],
  'adapters/ssh/egress-files': ['contract/egress'],
  'adapters/mesos': ['contract/mesos-client'],

  gateway: gateway('main', 'unnotified-closure', 'headers', 'floods', 'drain', 'gateway', 'browsers', 'monitoring'),
  'gateway/browsers': gateway('browsers', 'headers'),
  'gateway/connections': gateway('proxy', 'floods', 'unnotified-closure'),
  'gateway/exchanges': gateway('drain', 'unnotified-closure', 'gateway'),
  'gateway/route-follower': gateway('main', 'follower', 'drain', 'failsafe', 'gateway'),
  'gateway/handover': gateway('handover'),
  'gateway/headers': gateway('proxy', 'headers', 'browsers'),
  'gateway/lease-proof': gateway('failsafe'),
  'gateway/main': gateway('gateway', 'browsers', 'monitoring', 'headers', 'drain', 'failsafe'),
  'gateway/metrics': gateway('monitoring'),
  'gateway/readiness': gateway('monitoring'),
  'gateway/relay': gateway('relay', 'main'),

  'adapters/store': store,
  'adapters/store/connection': ['unit/adapters/errors', 'contract/etcd-endpoints', ...store],
  'adapters/store/tamper-check': ['contract/store/route-store', 'contract/store/fenced-writes', ...store],
  'adapters/store/etcd-users': ['contract/infra-etcd-users'],
  'adapters/store/failure': ['unit/adapters/errors', ...store],
  'adapters/store/delete-container-state': ['contract/forget'],
  'adapters/store/infra-etcd': [],
  'adapters/store/store-format': ['contract/store/forget-containers', ...store],

  'adapters/ssh': shell,
  'adapters/ssh/authority': ['unit/adapters/ssh/certificates', ...shell],
  'adapters/ssh/connection': ['unit/adapters/ssh/pool', 'unit/adapters/ssh/flood', ...shell],
  'adapters/ssh/credentials': [...shell, 'contract/logins'],
  'adapters/ssh/jupyter': ['unit/adapters/ssh/kernels', ...shell],
  'adapters/ssh/jupyter-token': ['jupyter/features/jupyter-token'],
  'adapters/ssh/key-ring': ['unit/adapters/ssh/certificates', 'unit/adapters/ssh/renewal'],
  'adapters/ssh/output': ['unit/adapters/ssh/pool'],
  'adapters/ssh/renewal': ['unit/adapters/ssh/renewal', 'contract/logins'],
  'adapters/ssh/trust': ['unit/adapters/ssh/renewal', 'contract/logins', ...shell],
};

/** The folders of tests that are named after the file they test. */
const unitFolders: Readonly<Record<string, string>> = {
  domain: 'unit/domain',
  actors: 'unit/actors',
  gateway: '{unit,contract}/gateway',
  'adapters/store': '{unit/adapters,contract}/store',
  'adapters/ssh': 'unit/adapters/ssh',
};

export function testsOf(file: string): readonly string[] {
  const path = file.replace(/^src\//, '').replace(/(\.machine|\.actors)?\.ts$/, '');
  const longestPrefix = (table: object): string =>
    Object.keys(table)
      .filter((prefix) => `${path}/`.startsWith(`${prefix}/`))
      .toSorted((a, b) => b.length - a.length)[0] ?? '';
  const named = (folder: string, name: string): readonly string[] =>
    globSync(`test/${folder}/${name}.test.ts`, { cwd: root }).toSorted().toReversed();
  const module = longestPrefix(unitFolders);
  return [
    ...new Set([
      ...(module === '' ? [] : named(unitFolders[module] ?? '', path.slice(module.length + 1))),
      ...(mapped[longestPrefix(mapped)] ?? []).map((name) => `test/${name}.test.ts`),
      // The model of a large statechart takes minutes. A statechart's parts start with its name, or share its folder's.
      ...(path.startsWith('machines/') ? named('model/statecharts', `{${path.split(/[/.]/).slice(1, 3).join()}}`) : []),
    ]),
  ];
}

/** The simulator replaces the adapters and the gateway's I/O, so it cannot detect their mutants. */
export const isSimulated = (file: string): boolean => /^src\/(domain|machines|actors)\//.test(file);
