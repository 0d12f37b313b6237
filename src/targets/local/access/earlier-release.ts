/** Support for a running cluster that release 8e28db5 started. */
import { RegentError } from '../../../domain/errors.ts';
import { fromLegacySentence } from '../../../domain/events/legacy.ts';
import { hint } from '../../../domain/hint.ts';
import type { ClusterStatus, EventLogEntry } from '../../../domain/monitoring/status.ts';
import { readConfig } from './cluster-files.ts';

type AddedFields = 'electionTimes' | 'snapshots' | 'starved';

/** The status as a daemon of any release reports it. */
export type ReportedStatus = Omit<ClusterStatus, AddedFields | 'decisions'> &
  Partial<Pick<ClusterStatus, AddedFields>> & {
    readonly decisions: readonly (Pick<EventLogEntry, 'atMs' | 'sentence'> & Partial<EventLogEntry>)[];
  };

/** Fills in the fields that an earlier daemon does not report. */
export function completeStatus(reported: ReportedStatus): ClusterStatus {
  return {
    ...reported,
    snapshots: reported.snapshots ?? [],
    starved: reported.starved ?? [],
    electionTimes: reported.electionTimes ?? configuredTimes(reported.name),
    decisions: reported.decisions.map(
      (decision) =>
        ({
          times: 1,
          firstMs: decision.atMs,
          ...(decision.code === undefined && fromLegacySentence(decision.sentence)),
          ...decision,
        }) as EventLogEntry,
    ),
  };
}

function configuredTimes(name: string): ClusterStatus['electionTimes'] {
  const config = readConfig(name);
  return { heartbeatMs: Number(config?.['heartbeat-ms']), electionMs: Number(config?.['election-ms']), because: 'election-ms is set' };
}

/** The error of a command that the running cluster is too old for. */
export function upgradeRequired(name: string): RegentError {
  return new RegentError('REGENT_OLDER_CONTAINERS', `the cluster ${name} runs an earlier release, which does not support this command`, {
    next: `Run ${hint('upgrade', name)}. Files, etcd keys and tokens are kept.`,
  });
}
