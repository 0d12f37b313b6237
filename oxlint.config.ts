/** Lint rules for imports between modules, and for the use of clocks, randomness and I/O. CONTRIBUTING.md gives the reasons. */
import { defineConfig, type OxlintOverride } from 'oxlint';

const belowOperations = ['storage', 'host', 'daemon', 'config', 'api', 'machines', 'ports', 'domain', 'util'];

/** For each module under src/, the other modules that it may import. */
const mayImport: Record<string, readonly string[]> = {
  domain: [],
  protocols: [],
  util: ['domain'],
  config: ['domain', 'util'],
  labs: ['domain', 'machines'],
  ports: ['domain'],
  machines: ['domain'],
  actors: ['ports', 'domain'],
  adapters: ['ports', 'domain', 'protocols', 'util'],
  composition: ['machines', 'actors', 'ports'],
  sim: ['ports', 'domain', 'composition'],
  'stand-ins': ['protocols', 'util'],
  gateway: ['domain', 'protocols', 'util'],
  inspector: ['domain', 'protocols', 'util'],
  api: ['domain', 'util'],
  host: ['adapters', 'domain', 'util'],
  storage: ['composition', 'ports', 'host', 'config', 'adapters', 'domain', 'util'],
  daemon: ['api', 'composition', 'machines', 'adapters', 'inspector', 'host', 'ports', 'domain', 'util'],
  operations: [...belowOperations, 'protocols', 'adapters'],
  modes: ['operations', ...belowOperations, 'labs', 'protocols', 'adapters'],
  cli: ['modes', 'operations', ...belowOperations, 'inspector', 'labs'],
  bin: ['cli', 'modes', 'operations', ...belowOperations, 'gateway', 'stand-ins', 'protocols', 'adapters'],
};
/** For each module, the further modules from which it may import types only. */
const mayImportTypes: Record<string, readonly string[]> = { machines: ['ports'], inspector: ['machines'] };
/** For each module, the single files or folders that it may import from other modules. */
const mayImportPaths: Record<string, string> = {
  domain: 'util/ipv4.ts',
  protocols: 'util/ipv4.ts',
  'stand-ins': 'adapters/clients',
  gateway: 'adapters/clients',
  modes: 'sim/random.ts',
  cli: 'sim/demo',
};
/** The modules that may import the inspector package. */
const knowInspector = ['inspector', 'daemon', 'cli'];
/** The folders that run a deterministic module for a user, with a real clock, and the modules that each may import besides its own. */
const runners: Record<string, readonly string[]> = { 'sim/demo': ['inspector'], 'labs/runner': ['inspector', 'domain', 'util'] };

/** Deterministic modules without I/O: the same input always gives the same output. */
const pure = ['domain', 'machines', 'labs'];
/** Modules whose clock and randomness are injected, so that tests and the simulator can control them. */
const clockless = [...pure, 'protocols', 'ports', 'actors', 'sim', 'inspector'];
/** The test code that drives the simulator. A seed replays a run only if this code has no clock or randomness of its own either. */
const simulationRuns = 'test/model/sim/{history,schedule,shrink,fill-disk,backups,keepers,keeper-faults}.ts';

const clocks = ['setTimeout', 'setInterval', 'setImmediate', 'performance', 'Date', 'globalThis', 'global'];
const ioGlobals = ['process', 'fetch', 'console', 'crypto', 'WebSocket', 'Buffer'];
const randomness = [{ object: 'Math', property: 'random', message: 'Randomness comes from a seeded generator.' }];

const only = (message: string) => (name: string) => ({ name, message });

/**
 * The daemon's core must not write to Calico's datastore, so that it leaves nothing behind. The local cluster owns the pool and policies;
 * otherwise `run` adds its policies and removes them again.
 */
const noCalico = {
  regex: '/(adapters|protocols)/calico/',
  message: "The daemon's core must not use Calico's datastore.",
};
const hasNoCalico = ['daemon', 'actors', 'composition', 'gateway'];

/** The adapters that only read or compute, or that act through a port which their caller passes. */
const harmlessAdapters = [
  'backup/{access,folder-accounts,host-files,stored-secrets}',
  'calico/{admission,collector,inventory,isolation,reachability}',
  'disk-waits',
  'egress/{channel,listed-networks}',
  'etcd/measure',
  '{gateway-client,host-probe,load-counters,local-addresses,oidc-settings,readiness,timeouts}',
  'mesos/{access,operator}',
  'notify/destinations',
  'ssh/{jobs,operator-login,reload,renewal,scripts}',
  'store/{infra-etcd,key-file,login-key,route-key}',
  'tls/authority',
];
/** The daemon's files that open a further adapter. Each fences it, or only reads through it. */
const opensAdapters: Record<string, readonly string[]> = {
  'backup/take-backup': ['backup/{node-archive,repository}'],
  'feature-ports': ['clients/{client-addresses,etcd-json,login-store}'],
  'features/apply': ['etcd/clients'],
  'features/disk-guard': ['ssh/pool'],
  'features/egress': ['egress/reconciler', 'ssh/pool'],
  'features/tls-renewal': ['tls/own-certificate'],
  inspector: ['tls/served-certificate'],
  'metrics/collect': ['etcd/clients'],
  'notifications/notifier': ['notify/send'],
  'recheck-users': ['clients/oidc'],
  'stored-nodes': ['store/cluster-store'],
};

const noUnfencedAdapter = (further: readonly string[] = []): Pattern => ({
  group: ['**/adapters/**/*.ts', ...[...harmlessAdapters, ...further].map((path) => `!**/adapters/${path}.ts`)],
  allowTypeImports: true,
  message: 'Use the fenced ports of DaemonContext. If this adapter has no effects, add it to harmlessAdapters.',
});
const noOpenAdapters: Pattern = { regex: '/adapters\\.ts$', allowTypeImports: true, message: 'Use the fenced ports of DaemonContext.' };

type Pattern = { readonly message: string; readonly allowTypeImports?: boolean; readonly importNames?: string[] } & (
  | { readonly regex: string }
  | { readonly group: string[] }
);

/** A daemon or a gateway that waits for a mount stops every failover, so their code has no direct access to files. */
const noFileAccess: readonly Pattern[] = [
  { regex: '^node:fs(/promises)?$|/util/files\\.ts$' },
  { regex: '/util/own-paths\\.ts$', importNames: ['readFileBlocking'] },
].map((pattern) => ({
  ...pattern,
  allowTypeImports: true,
  message: 'A path that the user names may hang. Use util/user-paths.ts or util/file-cache.ts, or add this file to accessesFiles.',
}));
/** For each module with that rule, the files that are exempt. */
const accessesFiles: Record<string, readonly string[]> = {
  adapters: [
    // Only commands and the hosts' other services run these.
    'backup/{restore-folder,restore-share}',
    'docker/command-runner',
    'egress/router/*',
    'mesos-containerizer/{engine,enter}',
    // These use only /proc, or Regent's own folders.
    '{disk-waits,load-counters,local-addresses,processes}',
    'ssh/scripts',
    'store/lock-holder',
    'tls/own-certificate',
    // It writes the key file only while a daemon starts.
    'store/key-file',
  ],
  // The kernel looks up a UNIX socket's path in the calling thread, so no child process can protect `socket` or the relay.
  daemon: ['features/{login-key-delivery,socket-listener}'],
  gateway: ['{handover,local-cluster,relay}', 'logins/{directory,pages,passwords}'],
};

function importPatterns(module: string): Pattern[] {
  const allowed = mayImport[module] ?? [];
  const types = mayImportTypes[module] ?? [];
  const path = mayImportPaths[module];
  const partly = path?.replace(/\/.*/, '');
  const forbidden = Object.keys(mayImport).filter((other) => ![module, partly, ...allowed, ...types].includes(other));
  // A subfolder may share a module's name (a statechart's `./gateway/setup.ts`), so match only imports that start with `../`.
  // Every statechart is in a subfolder, so `../storage/` is a statechart too.
  const up = { composition: '^(\\.\\.?/)+', machines: '^(\\.\\./){2,}' }[module] ?? '^(\\./)?(\\.\\./)+';
  const message = `src/${module} may import only: ${[...allowed, ...(path === undefined ? [] : [path]), 'itself'].join(', ')}.`;
  return [
    { regex: `${up}(${forbidden.join('|')})(/|\\.ts$)`, message },
    ...(path === undefined ? [] : [{ group: [`**/${partly}/**`, `!**/${path}`, `!**/${path}/**`], message }]),
    ...types.map((other) => ({ regex: `${up}${other}/`, allowTypeImports: true, message: `Import only types of src/${other}.` })),
    ...(knowInspector.includes(module) ? [] : [{ regex: '^#inspector/', allowTypeImports: module === 'machines', message }]),
    ...Object.keys(runners)
      .filter((runner) => runner.startsWith(`${module}/`))
      .map((runner) => ({ regex: `^(\\.\\.?/)+${runner.slice(module.length + 1)}/`, message: `Only commands import src/${runner}.` })),
    ...(module in accessesFiles ? noFileAccess : []),
    ...(pure.includes(module) ? [{ regex: '^(node:|fs$|os$|net$|http$|timers)', message: 'I/O is done by actors.' }] : []),
    ...(clockless.includes(module) ? [{ regex: '^node:(timers|perf_hooks)', message: 'Time comes from the injected clock.' }] : []),
  ];
}

/** For a file that several overrides match, the last one's patterns replace the others. */
function restrict(files: readonly string[], module: string, ...further: readonly Pattern[]): OxlintOverride {
  return restrictTo(files, [...importPatterns(module), ...further]);
}

function restrictTo(files: readonly string[], patterns: readonly Pattern[]): OxlintOverride {
  return { files: [...files], rules: { 'no-restricted-imports': ['error', { patterns: [...patterns] }] } };
}

const filesOf = (module: string): readonly string[] => [`src/${module}/**`, `src/${module}.ts`];

const layers: OxlintOverride[] = [
  ...Object.keys(mayImport).map((module) => restrict(filesOf(module), module, ...(hasNoCalico.includes(module) ? [noCalico] : []))),
  restrict(['src/daemon/**'], 'daemon', noCalico, noUnfencedAdapter(), noOpenAdapters),
  restrict(['src/daemon/{adapters,daemon}.ts'], 'daemon', noCalico),
  restrict(['src/daemon/features/{address-collection,closed-networks}.ts'], 'daemon', noUnfencedAdapter(), noOpenAdapters),
  // An etcd transaction fences the removal, which outlasts the lease.
  restrict(['src/daemon/features/network-policy.ts'], 'daemon', noUnfencedAdapter(['calico/remove-policies']), noOpenAdapters),
  ...Object.entries(opensAdapters).map(([file, further]) =>
    restrict([`src/daemon/${file}.ts`], 'daemon', noCalico, noUnfencedAdapter(further), noOpenAdapters),
  ),
  ...Object.entries(accessesFiles).map(([module, files]) =>
    restrictTo(
      files.map((file) => `src/${module}/${file}.ts`),
      [
        ...importPatterns(module).filter((pattern) => !noFileAccess.includes(pattern)),
        ...(hasNoCalico.includes(module) ? [noCalico] : []),
        ...(module === 'daemon' ? [noUnfencedAdapter(), noOpenAdapters] : []),
      ],
    ),
  ),
  ...clockless.map((module): OxlintOverride => ({
    files: [...filesOf(module), ...(module === 'sim' ? [simulationRuns] : [])],
    rules: {
      'no-restricted-globals': [
        'error',
        ...clocks.map(only('Time comes from the injected clock.')),
        ...(pure.includes(module) ? ioGlobals.map(only('I/O is done by actors.')) : []),
      ],
      'no-restricted-properties': ['error', ...randomness],
    },
  })),
];

const runnerRules = Object.entries(runners).map(([runner, allowed]): OxlintOverride => {
  const forbidden = Object.keys(mayImport).filter((other) => !allowed.includes(other));
  const pattern = {
    regex: `^\\.\\./\\.\\./(${forbidden.join('|')})(/|\\.ts$)`,
    message: `src/${runner} may also import only: ${allowed.join(', ')}.`,
  };
  return {
    files: [`src/${runner}/**`],
    rules: {
      'no-restricted-imports': ['error', { patterns: [pattern] }],
      'no-restricted-globals': 'off',
      'no-restricted-properties': 'off',
    },
  };
});

const modes = ['local', 'servers', 'external'];
/** The files that decide which mode a command line or a daemon is in. */
const dispatchers = ['selection', 'find-target', 'daemon-mode'];
/** Commands that exist for one mode only. Every other command uses the `Target` interface. */
const commandsOfMode: Record<string, readonly string[]> = {
  local: ['up', 'rig', 'service', 'docker', 'chaos', 'lab'],
  servers: ['init', 'deploy', 'undeploy', 'image'],
  external: ['gateway'],
};

const noModeBut = (own?: string): Pattern => ({
  regex: `^(\\.\\.?/)+(modes/)?(${modes.filter((mode) => mode !== own).join('|')})/`,
  message: 'Use the Target interface, or move shared code out of that mode.',
});
const noSelection: Pattern = { regex: '/selection\\.ts$', importNames: ['selectCluster'], message: 'Use the Target interface.' };

const modeRules: OxlintOverride[] = [
  restrict(['src/modes/**'], 'modes', noModeBut(), noSelection),
  restrict([`src/modes/{${dispatchers.join(',')}}.ts`], 'modes'),
  restrict(['src/cli/**'], 'cli', noModeBut()),
  restrict(['src/cli/commands/**'], 'cli', noModeBut(), noSelection),
  ...Object.entries(commandsOfMode).flatMap(([mode, commands]) => [
    restrict([`src/modes/${mode}/**`], 'modes', noModeBut(mode), noSelection),
    restrict(
      commands.map((command) => `src/cli/commands/${command}.ts`),
      'cli',
      noModeBut(mode),
    ),
  ]),
];

/** The packages are reusable: they import nothing from Regent, and only published entry points from each other. */
const packages: OxlintOverride = {
  files: ['packages/**'],
  rules: {
    'no-restricted-imports': [
      'error',
      { patterns: [{ regex: '^(#|(\\.\\./)+(src|packages)/)', message: 'A package knows only itself and what it depends on.' }] },
    ],
    'no-restricted-globals': ['error', ...clocks.map(only('Time comes from the injected clock.'))],
    'no-restricted-properties': ['error', ...randomness],
  },
};

/** The inspector's entry points create the real clock that is injected everywhere else. */
const entryPoints: OxlintOverride = {
  files: ['packages/inspector/src/real-clock.ts', 'packages/inspector/src/client/{node,browser}.ts'],
  rules: { 'no-restricted-globals': 'off' },
};

/** The inspector's page may use the browser's clock, and must be accessible with a screen reader and a keyboard. */
const page: OxlintOverride = {
  files: ['packages/inspector/src/web/**', 'src/inspector/web/**'],
  plugins: ['eslint', 'typescript', 'unicorn', 'oxc', 'import', 'react', 'jsx-a11y'],
  rules: {
    'no-restricted-globals': 'off',
    'react/rules-of-hooks': 'error',
    'react/jsx-key': 'error',
    // SVG has no equivalent of HTML's semantic elements, so it needs roles.
    'jsx-a11y/prefer-tag-over-role': 'off',
    'jsx-a11y/label-has-associated-control': ['error', { depth: 4 }],
  },
};

export default defineConfig({
  plugins: ['eslint', 'typescript', 'unicorn', 'oxc', 'import', 'node'],
  categories: { correctness: 'error' },
  options: { typeAware: true },
  ignorePatterns: ['src/protocols/**/generated/**', 'statecharts'],
  rules: {
    eqeqeq: ['error', 'always', { null: 'ignore' }],
    'prefer-const': 'error',
    'import/no-cycle': 'error',
    'no-console': 'error',
    'typescript/no-explicit-any': 'error',
    'typescript/consistent-type-imports': 'error',
    // The test runner itself awaits the promises that node:test returns.
    'typescript/no-floating-promises': [
      'error',
      {
        allowForKnownSafeCalls: [{ from: 'package', package: 'node:test', name: ['test', 'it', 'describe', 'suite'] }],
      },
    ],
    'typescript/no-misused-promises': 'error',
    'unicorn/prefer-node-protocol': 'error',
  },
  overrides: [...layers, ...runnerRules, ...modeRules, packages, entryPoints, page],
});
