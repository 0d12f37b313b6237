/** The steps of the two journeys, and which of them `--step` selects. */

/** Each step with the earlier steps whose results it needs. A step that needs none starts a cluster if none is running. */
const prerequisites = {
  'local/release': [],
  'local/upgrade': ['local/release'],
  'local/job': [],
  'local/secrets': [],
  'local/apply': [],
  'local/egress': [],
  'local/data': [],
  'local/quorum-loss': [],
  'local/host-attacks': [],
  'local/backup': [],
  'local/purge': [],
  'local/restore': ['local/backup', 'local/purge'],
  'local/notebook-dir': [],
  'local/notifications': [],
  'local/database': [],
  'local/logins': [],
  'local/attacks': [],
  'local/settings': [],
  'local/storage': [],
  'servers/share-test': [],
  'servers/release': [],
  'servers/upgrade': ['servers/release'],
  'servers/commands': [],
  'servers/egress': [],
  'servers/security': [],
  'servers/data': [],
  'servers/power-cut': [],
  'servers/stale-reads': [],
  'servers/undeploy': [],
} as const;

export type StepName = keyof typeof prerequisites;

export const stepNames = Object.keys(prerequisites) as readonly StepName[];

/** In CI, the team tutorial covers the first two, and the tests of a local cluster cover the subjects of the others. */
const stepsOutsideCi: ReadonlySet<StepName> = new Set(['local/notifications', 'local/database', 'servers/egress', 'servers/data']);

export const stepsInCi: readonly StepName[] = stepNames.filter((step) => !stepsOutsideCi.has(step));

/** Passes the values of `--step` to the journeys, separated by commas. */
export const stepsVariable = 'REGENT_TEST_STEPS';

export const prerequisitesOf = (step: StepName): readonly StepName[] => prerequisites[step];

export const journeyFileOf = (step: StepName): string =>
  step.startsWith('local/') ? 'test/cluster/journey/local.test.ts' : 'test/servers/journey/servers.test.ts';

/** Returns the steps to run, with their prerequisites. @param requested names of steps or journeys; none selects every step */
export function selectSteps(requested: readonly string[]): readonly StepName[] {
  if (requested.length === 0) return stepNames;
  const named = stepNames.filter((step) => requested.some((name) => step === name || step.startsWith(`${name}/`)));
  const selected = new Set([...named, ...named.flatMap(prerequisitesOf)]);
  return stepNames.filter((step) => selected.has(step));
}
