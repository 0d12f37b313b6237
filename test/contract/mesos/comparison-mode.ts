/** Two ways to compare responses with the recordings: exactly, or loosely enough for any running master. */
import type { Message } from '../../../src/protocols/mesos/codec.ts';
import { factsOf, headOf, type Facts } from './comparison.ts';
import { intendedDifferences } from './intended-differences.ts';
import { eventsOf, isStream, type RawResponse, type Exchange } from './recordings.ts';

export interface ComparisonMode {
  /** The reason why an exchange is skipped, if it is. */
  skipReason(name: string): string | undefined;
  /** Reduces a response to the parts that are compared. */
  expected(name: string, facts: Facts): Facts;
  /** Selects the events of a stream that are compared, keeping their order. */
  comparedEvents(events: readonly Message[]): readonly Message[];
  /** Whether an exchange uses the counterpart of the recorded offer, or any offer that is large enough. */
  readonly offers: 'recorded' | 'any';
}

export const statusOf = (event: Message): Message | undefined => (event['update'] as { status: Message } | undefined)?.status;

export function recordedFacts(mode: ComparisonMode, exchange: Exchange): Facts {
  return isStream(exchange)
    ? mode.expected(exchange.name, { ...headOf(exchange.response), events: mode.comparedEvents(eventsOf(exchange)) })
    : mode.expected(exchange.name, factsOf(exchange.response));
}

export const observedFacts = (mode: ComparisonMode, name: string, response: RawResponse): Facts => mode.expected(name, factsOf(response));

/** Drops all heartbeats but the first, because their position depends on timing. */
const withOneHeartbeat = (events: readonly Message[]): readonly Message[] => {
  const first = events.findIndex(({ type }) => type === 'HEARTBEAT');
  return events.filter(({ type }, k) => type !== 'HEARTBEAT' || k === first);
};

interface Inspected {
  readonly Id: string;
  readonly Name: string;
  readonly Path: string;
  readonly Args: readonly string[];
  readonly State: { readonly Running: boolean };
  readonly Config: { readonly Image: string };
}

/** Reduces the `docker inspect` output in a status' `data` to the fields that Mesos determines. */
export function withoutEngineFields(event: Message): Message {
  const status = statusOf(event);
  if (typeof status?.['data'] !== 'string') return event;
  const [{ Id, Name, Path, Args, State, Config }] = JSON.parse(Buffer.from(status['data'], 'base64').toString('utf8')) as [Inspected];
  return {
    ...event,
    update: { status: { ...status, data: { Id, Name, Path, Args, State: { Running: State.Running }, Config: { Image: Config.Image } } } },
  };
}

/** For the embedded master, with an agent like the recorded one. */
export const exactly: ComparisonMode = {
  skipReason: () => undefined,
  expected: (name, facts) => intendedDifferences[name]?.without(facts) ?? facts,
  comparedEvents: (events) => withOneHeartbeat(events).map(withoutEngineFields),
  offers: 'recorded',
};

const needsDocker = /^life\/(?:5[5-9]|6[0-5])-/;
const dependsOnHistory = /^life\/(?:03|04|1[0-4])-/;

/**
 * For any running master, which has its own agents, history and frameworks. Any suitable offer is used, state responses are compared by
 * their field names, and addresses, versions and flags are ignored.
 */
export const loosely: ComparisonMode = {
  skipReason(name) {
    if (name.startsWith('faults/')) return "it needs control of the master's agents";
    if (name.startsWith('masters/')) return 'it needs control of three masters under ZooKeeper';
    if (needsDocker.test(name)) return "it needs Docker, and the recorded image, on the master's agents";
    return undefined;
  },
  expected(name, facts) {
    const { events } = facts;
    if (name === 'life/06-get-flags') return { ...facts, body: Object.keys(facts.body as object) };
    if (name === 'life/01-get-version' || name === 'life/07-operator-get_version') return { ...facts, body: fieldsOf(facts.body, /^git_/) };
    if (name === 'life/05-get-redirect')
      return {
        ...facts,
        headers: { ...facts.headers, location: String(facts.headers['location']).replace(/^\/\/[^/:]+:\d+/, '//host:port') },
      };
    if (dependsOnHistory.test(name))
      return {
        ...facts,
        ...(events === undefined ? { body: structureOf(facts.body) } : { events: events.map(structureOf) as readonly Message[] }),
      };
    return {
      ...facts,
      ...(events === undefined
        ? { body: withoutAddresses(facts.body) }
        : { events: events.map((event) => withoutAddresses(event) as Message) }),
    };
  },
  comparedEvents(events) {
    const seenUuids = new Set<unknown>();
    return withOneHeartbeat(events).filter((event) => {
      const { uuid, task_id: task } = statusOf(event) ?? {};
      // An unacknowledged update is resent on a timer, so repetitions are dropped.
      if (uuid !== undefined && seenUuids.has(uuid)) return false;
      seenUuids.add(uuid);
      return (
        ![
          'OFFERS',
          'RESCIND',
          'FAILURE',
          'TASK_ADDED',
          'TASK_UPDATED',
          'AGENT_ADDED',
          'FRAMEWORK_ADDED',
          'FRAMEWORK_UPDATED',
          'FRAMEWORK_REMOVED',
        ].includes(String(event['type'])) && !String((task as { value?: string } | undefined)?.value).startsWith('docker-')
      );
    });
  },
  offers: 'any',
};

/** Removes the fields that depend on the addresses and versions of the master and its agents. */
function withoutAddresses(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutAddresses);
  if (typeof value !== 'object' || value === null)
    return typeof value === 'string' ? value.replace(/(?<=is more than available ).*/s, '') : value;
  const message = value as Message;
  const kept = Object.entries(message).filter(
    ([name]) =>
      ![
        'ip',
        'ip_address',
        'port',
        'pid',
        'hostname',
        'version',
        'address',
        'domain',
        'cgroup_info',
        'capabilities',
        'protocol',
        'start_time',
        'elected_time',
        'networks',
      ].includes(name),
  );
  return Object.fromEntries(kept.map(([name, item]) => [name, withoutAddresses(item)]));
}

/** Fields whose presence depends on a cluster's configuration and use. */
const optional =
  /^(?:cluster|reregistered_time|git_\w+|domain|drain_info|resource_providers|estimated_drain_start_time|reserved_resources_full|\w*allocated_resources|offered_resources|attributes|orphan_\w+|log_dir|external_log_file|authentication_id|deactivated|recovered_agents|recovered_slaves)$/;

/** Reduces a state response to its structure. A list keeps only its first item, and tasks, resources and flags only their presence. */
function structureOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.length === 0 ? [] : [structureOf(value[0])];
  if (typeof value !== 'object' || value === null) return typeof value === 'string' ? '1' : Number(typeof value === 'number');
  return Object.fromEntries(
    Object.entries(value)
      .filter(([name]) => !optional.test(name))
      .map(([name, item]) => [
        name,
        /^(?:flags|resources|\w+_resources|get_tasks|get_executors|get_frameworks|frameworks|completed_frameworks|tasks|capabilities|\w+_full)$/.test(
          name,
        )
          ? 'present'
          : structureOf(item),
      ]),
  );
}

const fieldsOf = (value: unknown, without: RegExp): unknown => {
  if (typeof value !== 'object' || value === null) return typeof value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([name]) => !without.test(name))
      .map(([name, item]) => [name, fieldsOf(item, without)]),
  );
};
