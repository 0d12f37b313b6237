/** The report of `verify`, in every mode. */
import { etcdWaits, parseEtcdWaits } from '../../adapters/ssh/etcd-waits.ts';
import type { Verification } from '../../api/routes/diagnostics.ts';
import { starvationMessage } from '../../domain/etcd/starvation.ts';
import { limits } from '../../machines/shared/limits.ts';
import { execIn, quickProbe, takeSnapshot, type ClusterView, type ObservedContainer } from './cluster-view.ts';
import { checkConditions, type ConditionResult } from './conditions.ts';
import type { Probes } from './probes.ts';
import { withRetries } from './retries.ts';
import { conditionTitles, type ConditionId } from './titles.ts';

/** What a mode adds to the report, or leaves out. */
interface Scope extends Partial<Pick<Verification, 'notChecked' | 'warnings'>> {
  readonly skipped?: readonly string[];
  /** Probes that the caller has run, by the condition that they count for. */
  readonly extraProbes?: Partial<Record<ConditionId, Probes>>;
  /** Whether the engine runs commands over SSH. */
  readonly isOverSsh: boolean;
}

export async function runVerification(view: ClusterView, scope: Scope): Promise<Verification> {
  const cluster = withRetries(view);
  const { notChecked = [], warnings = [], skipped = [], extraProbes = {}, isOverSsh } = scope;
  const ids = Object.keys(conditionTitles).filter((id) => !skipped.includes(id));
  const checking = checkConditions(cluster, ids);
  // sshd allows only ten sessions per connection.
  if (isOverSsh) await checking;
  const [results, { starved, stale }] = await Promise.all([checking, containerWarnings(cluster)]);
  const conditions = results.map((result) => withProbes(result, extraProbes[result.id as ConditionId]));
  return { ok: conditions.every(({ ok }) => ok), conditions, notChecked, starved, warnings: [...warnings, ...stale] };
}

function withProbes(
  result: ConditionResult,
  { count, failed }: Pick<Probes, 'count' | 'failed'> = { count: 0, failed: [] },
): ConditionResult {
  return { ...result, ok: result.ok && failed.length === 0, probes: result.probes + count, failed: [...result.failed, ...failed] };
}

async function containerWarnings(cluster: ClusterView): Promise<Record<'starved' | 'stale', readonly string[]>> {
  const { containers } = await takeSnapshot(cluster);
  const collect = async (probe: typeof starvation): Promise<readonly string[]> =>
    (await Promise.all(containers.map((container) => probe(cluster, container)))).flat();
  const [starved, stale] = await Promise.all([collect(starvation), collect(staleProcesses)]);
  return { starved, stale };
}

/** Warns if the container's etcd is CPU-starved. This is not a condition: a starved cluster may pass them all, but it explains failures. */
async function starvation(cluster: ClusterView, { id, taskId }: ObservedContainer): Promise<readonly string[]> {
  const waitMsPerS = parseEtcdWaits((await execIn(cluster, id, etcdWaits, quickProbe(cluster))).stdout);
  return waitMsPerS !== null && waitMsPerS > limits.starvedMsPerS ? [starvationMessage(taskId ?? id, waitMsPerS)] : [];
}

/** Lists processes whose files are on a dead mount of the share. Regent cannot restart a user's own jobs, so it only warns. */
async function staleProcesses(cluster: ClusterView, { id, taskId }: ObservedContainer): Promise<readonly string[]> {
  const { stdout } = await execIn(cluster, id, 'python3 -IS /usr/lib/regent/python/regent_stale_mount.py');
  return stdout.split('\n').flatMap((line) => (line === '' ? [] : `${taskId ?? id}: ${line}; restart it`));
}
