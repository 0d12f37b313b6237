/**
 * Validates the values of the daemon's keys in the infra etcd. Another client may have written anything there, and these values decide
 * which containers are kept or killed.
 */
import { RegentError } from '../../domain/errors.ts';
import { parseRoute, storedRouteName, type JupyterRoute } from '../../domain/jupyter/jupyter-route.ts';
import { isKernelPlacement, isKernelWaitMs } from '../../domain/jupyter/kernels.ts';
import type { NameTable } from '../../domain/containers/naming.ts';
import { isSize, type StoredCommands } from '../../domain/changes/operator-commands.ts';
import { rolloutPhases, type Rollout } from '../../domain/changes/rollout.ts';
import type { ChosenSurvivor } from '../../domain/etcd/recovery-survey.ts';
import type { LaunchIntent } from '../../ports/cluster-store.ts';
import { isRecord } from '../../util/json.ts';

/** The lock's value: the active daemon's process, and the lease of the lock key. */
export interface Holder {
  readonly daemonId: string;
  readonly pid: number;
  /** A stored value may lack it. */
  readonly host?: string;
  readonly bootId: string;
  /** The process's start time in clock ticks since boot, which distinguishes it from a later process with the same pid. */
  readonly startTicks: string;
  readonly lease: string;
}

export interface StoredEntry {
  readonly key: string;
  readonly value: string;
}

/** A parser returns `undefined` for an invalid value. */
type Parser<T> = (value: unknown) => T | undefined;

/**
 * Parses a stored value.
 * @throws {RegentError} `REGENT_STORE_CORRUPT`, which names the key and what to do
 */
export function readValue<T>({ key, value }: StoredEntry, parse: Parser<T>): T {
  const parsed = tryValue(value, parse);
  if (parsed !== undefined) return parsed;
  // Only the lock is read without having a kind.
  const ifDeleted = kindOf(key)?.ifDeleted ?? 'a daemon then becomes active';
  throw new RegentError('REGENT_STORE_CORRUPT', `the value of ${key} in the infra etcd is invalid: ${excerptOf(value)}`, {
    next: `Restore the previous value with \`etcdctl put ${key} VALUE\`, or delete the key: ${ifDeleted}.`,
  });
}

function tryValue<T>(value: string, parse: Parser<T>): T | undefined {
  try {
    return parse(JSON.parse(value) as unknown);
  } catch {
    return undefined;
  }
}

export const parseHolder: Parser<Holder> = (value) =>
  isRecord(value) &&
  isText(value['daemonId']) &&
  isCount(value['pid']) &&
  typeof (value['host'] ?? '') === 'string' &&
  isText(value['bootId']) &&
  isText(value['startTicks']) &&
  isText(value['lease']) &&
  /^\d+$/.test(value['lease'])
    ? (value as unknown as Holder)
    : undefined;

export const parseFrameworkId: Parser<string | null> = (value) => (value === null || isName(value) ? value : undefined);

export const parseNames: Parser<NameTable> = (value) => {
  if (!Array.isArray(value) || !value.every((holder) => holder === null || isName(holder))) return undefined;
  const holders = value.filter((holder) => holder !== null);
  return new Set(holders).size === holders.length ? (value as NameTable) : undefined;
};

export const parseCommands: Parser<StoredCommands> = (value) =>
  isRecord(value) &&
  typeof value['isPaused'] === 'boolean' &&
  Array.isArray(value['drained']) &&
  value['drained'].every(isName) &&
  (value['kernels'] === undefined || isKernelPlacement(value['kernels'])) &&
  (value['kernelWaitsMs'] === undefined ||
    (isRecord(value['kernelWaitsMs']) && Object.values(value['kernelWaitsMs']).every(isKernelWaitMs))) &&
  typeof (value['egress'] ?? '') === 'string' &&
  (value['size'] == null || isSize(value['size']))
    ? // A stored value may lack `size`.
      ({ size: null, ...value } as unknown as StoredCommands)
    : undefined;

export const parseIntent: Parser<LaunchIntent> = (value) =>
  isRecord(value) &&
  isName(value['taskId']) &&
  isCount(value['slot']) &&
  isCount(value['incarnation']) &&
  isName(value['agentId']) &&
  isText(value['hostname']) &&
  ['replaces', 'address', 'containerId', 'hostKeyFingerprint'].every((field) => value[field] === null || isName(value[field])) &&
  typeof value['etcdStarted'] === 'boolean' &&
  (value['spec'] === undefined || isSpec(value['spec'])) &&
  (value['initialCluster'] == null || isText(value['initialCluster']))
    ? // A stored value may lack `initialCluster`.
      ({ initialCluster: null, ...value } as unknown as LaunchIntent)
    : undefined;

export const parseRollout: Parser<Rollout> = (value) =>
  isRecord(value) &&
  isCount(value['id']) &&
  isSpec(value['from']) &&
  isSpec(value['to']) &&
  Array.isArray(value['superseded']) &&
  value['superseded'].every(isSpec) &&
  rolloutPhases.some((phase) => phase === value['phase']) &&
  isText(value['reason'])
    ? (value as unknown as Rollout)
    : undefined;

export const parseMarker: Parser<string> = (value) => (typeof value === 'string' && /^[\w-]{1,64}$/.test(value) ? value : undefined);

export const parseSurvivor: Parser<ChosenSurvivor> = (value) =>
  isRecord(value) &&
  isName(value['taskId']) &&
  (value['clusterId'] === null || isName(value['clusterId'])) &&
  (value['raftTerm'] === undefined || (isText(value['raftTerm']) && /^\d+$/.test(value['raftTerm'])))
    ? (value as unknown as ChosenSurvivor)
    : undefined;

export const parseStoredRoute: Parser<JupyterRoute> = (value) => parseRoute(JSON.stringify(value)) ?? undefined;

interface KeyKind {
  readonly parse: Parser<unknown>;
  /** The consequence of deleting the key, for error messages. */
  readonly ifDeleted: string;
}

/** By the name below the cluster's prefix. The lock, secrets and gateway reports are not validated here. */
const kinds = new Map<string, KeyKind>([
  ['framework-id', { parse: parseFrameworkId, ifDeleted: 'a new framework is then registered, if no task of the cluster still runs' }],
  ['names', { parse: parseNames, ifDeleted: 'the hostnames are then reassigned' }],
  [storedRouteName, { parse: parseStoredRoute, ifDeleted: 'the route is then closed and reopened' }],
  ['orders', { parse: parseCommands, ifDeleted: 'this clears all drains and the pause' }],
  ['rollout', { parse: parseRollout, ifDeleted: "new containers then follow the daemon's settings" }],
  ['survivor', { parse: parseSurvivor, ifDeleted: 'a recovery of etcd then chooses its survivor again' }],
  ['marker', { parse: parseMarker, ifDeleted: 'the share is then marked again' }],
  ['intents/', { parse: parseIntent, ifDeleted: 'its container is then replaced' }],
]);

const kindOf = (key: string): KeyKind | undefined => kinds.get(/^(?:[^/]*\/){3}([^/]*\/?)/.exec(key)?.[1] ?? '');

/** Whether the value fails its key's validation, so that no daemon can have written it. */
export function isCorrupt({ key, value }: StoredEntry): boolean {
  const kind = kindOf(key);
  return kind !== undefined && tryValue(value, kind.parse) === undefined;
}

/** Quotes the start of a value for an error message. */
function excerptOf(value: string): string {
  return JSON.stringify(value.length > 60 ? `${value.slice(0, 60)}…` : value);
}

export function isText(value: unknown): value is string {
  return typeof value === 'string';
}

function isName(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}

function isSpec(value: unknown): boolean {
  return isRecord(value) && isName(value['image']) && isCount(value['cpusMillis']) && isCount(value['memMillis']);
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
