import { getHistory } from '../api/routes/failovers.ts';
import { UsageError } from '../domain/errors.ts';
import type { Cluster } from './target.ts';

/** @throws {UsageError} unless the text is an id or `latest` */
export function requireIncidentId(wanted: string): void {
  if (!/^([1-9]\d{0,14}|latest)$/.test(wanted))
    throw new UsageError(`--incident: "${wanted}" is not allowed`, { next: 'Give an ID that `./regent history` lists, or latest.' });
}

/** Resolves to the id of an incident that has a recording. */
export async function findRecordedIncident({ name, api }: Cluster, wanted: string): Promise<number> {
  const { incidents = [] } = await api.call(getHistory, undefined);
  const found = wanted === 'latest' ? incidents.at(-1) : incidents.find(({ id }) => String(id) === wanted);
  const next = 'Run `./regent history`.';
  if (found === undefined) throw new UsageError(`${name} has no incident${wanted === 'latest' ? '' : ` ${wanted}`}`, { next });
  if (found.recordingBytes === 0) throw new UsageError(`the recording of incident ${found.id} was dropped to save space`, { next });
  return found.id;
}
