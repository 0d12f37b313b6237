/** Turns the response of server/status.py into text. */

interface Variables {
  readonly state: 'off' | 'saving' | 'saved' | 'partial' | 'failed';
  readonly cell: number | null;
  /** Reasons by variable name; `*` stands for all variables. */
  readonly problems: Readonly<Record<string, string>>;
  /** In bytes. */
  readonly size: number | null;
}

export interface Status {
  /** `changing`: a container is joining or leaving. `unknown`: Jupyter has no roster, or no complete report from the daemon yet. */
  readonly health: 'healthy' | 'changing' | 'degraded' | 'unknown';
  readonly size: number;
  readonly containers: readonly { readonly name: string; readonly state: keyof typeof containerStates }[];
  readonly storage: 'available' | 'full' | 'unavailable';
  readonly kernel: { readonly container: string; readonly variables: Variables | null } | null;
  readonly daemon?: keyof typeof daemonStates;
  readonly isRepairing?: boolean;
  /** `null` if the operator provides the share. */
  readonly replicas?: { readonly online: number; readonly total: number } | 'unknown' | null;
  readonly jobs?: { readonly failing: number; readonly names: readonly string[]; readonly isBlocked: boolean } | null;
}

export interface Section {
  readonly label: string;
  readonly level: 'good' | 'neutral' | 'warning';
  readonly details: readonly string[];
  /** The command that a click on the label runs, if it is enabled. */
  readonly command?: string;
}

const containerStates = {
  ready: 'ready',
  changing: 'joining, recovering or about to be replaced',
  unreachable: 'unreachable',
  noStorage: 'cannot reach the shared storage',
};
const daemonStates = {
  active: 'active',
  paused: 'paused. Your work continues, but there is no failover until it resumes',
  unresponsive: 'not responding. Your work continues, but there is no failover until it returns',
  unknown: 'no report yet',
};
const healthLevels = { healthy: 'good', changing: 'neutral', degraded: 'warning', unknown: 'neutral' } as const;

export const unanswered: Section = { label: 'Cluster unreachable', level: 'warning', details: ['Jupyter does not answer. Retrying.'] };

export function refused(httpStatus: number): Section {
  const detail =
    httpStatus === 403
      ? 'You are logged out. Log in again in another tab, so that this page keeps your edits.'
      : `Jupyter answered with status ${httpStatus}. Retrying.`;
  return { label: 'Cluster unknown', level: 'neutral', details: [detail] };
}

export function sectionsOf(status: Status, isPython: boolean): readonly Section[] {
  const { kernel } = status;
  const shared = [clusterSection(status), ...jobSections(status)];
  if (kernel === null) return shared;
  const details = ['This container runs the kernel. Its name can change at an election, because the leader always has number 0.'];
  return [...shared, { label: kernel.container, level: 'neutral', details }, variablesSection(kernel.variables, isPython)];
}

function jobSections({ jobs }: Status): readonly Section[] {
  if (!jobs || (jobs.failing === 0 && !jobs.isBlocked)) return [];
  const { failing, names, isBlocked } = jobs;
  const details = [
    ...(isBlocked ? ['No job can start. An operator finds the cause with "regent status".'] : []),
    ...names,
    ...(failing > names.length ? [`and ${failing - names.length} more`] : []),
  ];
  const label = isBlocked ? 'Jobs blocked' : `${failing} ${failing === 1 ? 'job' : 'jobs'} failing`;
  return [{ label, level: 'warning', details, command: 'regent:jobs' }];
}

function clusterSection(status: Status): Section {
  const { size, containers, storage, daemon = 'unknown', replicas = 'unknown' } = status;
  const health = status.health === 'healthy' && daemon === 'unknown' ? 'unknown' : status.health;
  const missing = health === 'unknown' ? 0 : size - containers.length;
  const details = [
    ...containers.map(({ name, state }) => `${name}: ${containerStates[state]}`).sort(),
    ...(missing > 0 ? [`Missing containers: ${missing} of ${size}`] : []),
    `Shared storage: ${storage}`,
    ...(replicas === null
      ? []
      : [`Storage replicas: ${replicas === 'unknown' ? replicas : `${replicas.online} of ${replicas.total} online`}`]),
    `Daemon: ${daemonStates[daemon]}`,
    ...(status.isRepairing && daemon === 'active' ? ['The daemon reports that the cluster is not healthy.'] : []),
    ...(health === 'healthy' ? [] : ['An operator finds the details with "regent status".']),
  ];
  return { label: `Cluster ${health}`, level: healthLevels[health], details };
}

function variablesSection(variables: Variables | null, isPython: boolean): Section {
  if (variables === null) return { label: 'Variables unknown', level: 'warning', details: ['The checkpoint cannot be read.'] };
  const { state, cell, problems, size } = variables;
  const room = size ? [`The saved variables take ${size < 2 ** 20 ? 'less than 1' : Math.round(size / 2 ** 20)} MiB.`] : [];
  const reasons = Object.entries(problems).map(([name, reason]) => (name === '*' ? reason : `${name}: ${reason}`));
  switch (state) {
    case 'off': {
      const advice = isPython
        ? 'Run "%load_ext regent" to save them after every cell, so that they survive a crash or a failover.'
        : 'Only Python kernels can save them.';
      return { label: 'Variables in memory', level: 'neutral', details: ['As in any Jupyter, they last as long as the kernel.', advice] };
    }
    case 'saving':
      return { label: 'Saving variables', level: 'neutral', details: ['The changes of the last cell are not saved yet.'] };
    case 'saved':
      return {
        label: 'Variables saved',
        level: 'good',
        details: [`As of the end of ${cell === null ? 'the last cell' : `cell [${cell}]`}.`, ...room],
      };
    case 'partial':
      return { label: 'Variables partly saved', level: 'warning', details: ['These are lost if the kernel dies:', ...reasons, ...room] };
    case 'failed':
      return {
        label: 'Saving variables failed',
        level: 'warning',
        details: [...reasons, 'Nothing is saved until another cell has ended.'],
      };
  }
}
