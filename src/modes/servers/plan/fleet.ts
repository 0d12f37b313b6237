/** Surveys the servers, and finds the current record and the secrets among them. */
import { RegentError, errorMessageOf } from '../../../domain/errors.ts';
import type { HostEntry } from '../../../domain/settings/host-list.ts';
import type { Secrets } from '../deployment.ts';
import type { DeploymentRecord, HostRecord } from '../record.ts';
import type { Server, Surveyed } from '../server.ts';
import { requireNone } from './problems.ts';
import type { Problem } from '../../../host/checks/result.ts';

export interface Listed extends Surveyed {
  readonly entry: HostEntry;
}

export interface Fleet {
  readonly listed: readonly Listed[];
  /** Listed servers that could not be surveyed. */
  readonly failures: readonly Problem[];
  /** Reachable hosts of the record that cluster.yaml no longer lists. */
  readonly unlisted: readonly Surveyed[];
  /** `null` before the first deploy. */
  readonly record: DeploymentRecord | null;
  readonly secrets: Secrets;
}

/** A server's record. One in the state `claimed` is ignored, because nothing is installed yet. */
export const recordOf = ({ facts: { record } }: Surveyed): HostRecord | null => (record?.state === 'claimed' ? null : record);

const oldestFirst = (servers: readonly Surveyed[]): readonly Surveyed[] =>
  servers.toSorted((one, other) => (one.facts.record?.serial ?? 0) - (other.facts.record?.serial ?? 0));

const newestRecord = (servers: readonly Surveyed[]): HostRecord | null =>
  oldestFirst(servers)
    .map(recordOf)
    .findLast((record) => record !== null) ?? null;

/** @throws {MachineError} if the servers belong to different clusters */
export async function surveyFleet(entries: readonly HostEntry[], connect: (ssh: string) => Server): Promise<Fleet> {
  const survey = async (ssh: string): Promise<Surveyed> => {
    const server = connect(ssh);
    return { server, facts: await server.survey() };
  };
  const results = await Promise.allSettled(entries.map(async (entry) => ({ ...(await survey(entry.ssh)), entry })));
  const listed = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
  const failures = results.flatMap((result) => (result.status === 'rejected' ? toProblem(result.reason) : []));
  requireOneCluster(listed);

  const { id, hosts = [], departed = [] } = newestRecord(listed)?.deployment ?? {};
  const isMember = ({ facts }: Surveyed): boolean => id !== undefined && facts.record?.deployment.id === id;
  const absent = [...hosts, ...departed].filter(
    ({ index, ssh }) =>
      !entries.some((entry) => entry.ssh === ssh) && !listed.some((each) => isMember(each) && each.facts.record?.self === index),
  );
  const found = await Promise.all([...new Set(absent.map(({ ssh }) => ssh))].map((ssh) => survey(ssh).catch(() => [])));
  const unlisted = found.flat().filter((each) => isMember(each) && !listed.some(({ facts }) => facts.machine === each.facts.machine));
  const members = oldestFirst([...listed, ...unlisted].filter(isMember));
  const secrets = Object.fromEntries(members.flatMap(({ facts }) => Object.entries(facts.secrets)));
  return { listed, failures, unlisted, record: newestRecord(members), secrets };
}

function toProblem(error: unknown): Problem {
  if (!(error instanceof RegentError) || error.code === 'REGENT_UNKNOWN_FORMAT') throw error;
  return { message: errorMessageOf(error), fix: error.next ?? '' };
}

function requireOneCluster(listed: readonly Listed[]): void {
  const bound = listed.filter((each) => recordOf(each) !== null);
  const [largest = [], ...others] = [...Map.groupBy(bound, (each) => recordOf(each)?.deployment.id).values()].sort(
    (a, b) => b.length - a.length,
  );
  requireNone(
    others.flat().map(({ server }) => ({
      message: `${server.label}: belongs to another cluster of the same name than ${largest[0]?.server.label}`,
      fix: "Check the host list. To reuse the host, first run `./regent undeploy FILE --purge` with the other cluster's file.",
    })),
  );
}

/**
 * Locks in a fixed order, so that one of two concurrent commands gets all locks.
 *
 * @throws {RegentError} `REGENT_LOCKED`, also if another command has changed a record since the survey
 */
export async function lockFleet({ listed, unlisted }: Fleet): Promise<void> {
  for (const { server, facts } of [...listed, ...unlisted].sort((one, other) => (one.facts.machine < other.facts.machine ? -1 : 1)))
    if ((await server.lock()) !== (facts.record?.serial ?? 0))
      throw new RegentError('REGENT_LOCKED', `${server.label}: another command changed the cluster while this one was planning`, {
        next: 'Repeat the command.',
      });
}
