/**
 * Intended differences between the embedded and the recorded Mesos, as explained in src/stand-ins/README.md#embedded-mesos. They are
 * removed from both sides before the comparison.
 */
import type { Message } from '../../../src/protocols/mesos/codec.ts';
import type { Facts } from './comparison.ts';

interface Difference {
  /** A description that completes the phrase "equal but for". */
  readonly what: string;
  readonly without: (facts: Facts) => Facts;
}

/** Flags that both masters have, and that the test sets to the recorded values. */
const sharedFlags = ['agent_ping_timeout', 'cluster', 'hostname', 'ip', 'max_agent_ping_timeouts'];

function withSharedFlags(facts: Facts): Facts {
  const { flags, ...rest } = facts.body as { flags: Message };
  return { ...facts, body: { ...rest, flags: Object.fromEntries(sharedFlags.map((name) => [name, flags[name]])) } };
}

function withoutPullReason(facts: Facts): Facts {
  const cut = (event: Message): Message => {
    const status = (event['update'] as { status: Message } | undefined)?.status;
    if (status?.['reason'] !== 'REASON_CONTAINER_LAUNCH_FAILED') return event;
    return {
      ...event,
      update: { status: { ...status, message: String(status['message']).replace(/(?<=^Failed to launch container: ).*/s, '') } },
    };
  };
  return { ...facts, events: (facts.events ?? []).map(cut) };
}

export const intendedDifferences: Readonly<Record<string, Difference>> = {
  'life/03-get-state': { what: "the flags, which are the program's own", without: withSharedFlags },
  'life/06-get-flags': { what: "the flags, which are the program's own", without: withSharedFlags },
  'life/29-subscribe': { what: "Docker's error message for a missing image", without: withoutPullReason },
};
