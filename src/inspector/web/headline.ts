/**
 * The summary at the top of the Cluster view: healthy, or what is wrong or pending. The cluster counts as healthy only if its gateways
 * respond too.
 */
import { routeIn, type ClusterFacts, type ContainerFacts, type GatewayFacts } from '../facts.ts';
import { isHeard } from '../health.ts';
import { labelOf, standingOf, type Tone } from './containers.ts';
import { sayCount } from '#inspector/web/model/say.ts';

export interface Headline {
  readonly tone: Tone;
  readonly title: string;
  readonly why: string;
}

/** @param isLed whether a daemon is active; without one, the facts are stale and nothing is repaired */
export function headlineOf(facts: ClusterFacts, isLed: boolean): Headline {
  const containers = Object.values(facts.containers);
  if (!isLed) {
    return containers.length === 0
      ? {
          tone: 'busy',
          title: 'This daemon is not active',
          why: 'It is waiting for the lease. The inspector of the active daemon shows the cluster.',
        }
      : {
          tone: 'bad',
          title: 'No daemon is active',
          why:
            'Showing the last known state. ' +
            `${refusingIn(facts).length === 0 ? 'It may no longer hold' : 'Jupyter is unreachable'}; repairs resume when a daemon ` +
            'is active.',
        };
  }
  const members = membersIn(facts).length;
  // `whole` follows the membership statechart, which learns of a lost container slightly later, so count the members too.
  if (facts.whole && members === facts.size) {
    const serving =
      `${sayCount(facts.size, 'container')}, all members of etcd; ` +
      `${nameIn(containers.find(({ taskId }) => taskId === facts.leader?.taskId))} leads and serves Jupyter.${riskIn(facts)}`;
    const problems = problemsIn(facts);
    return problems.length === 0
      ? { tone: 'good', title: 'Healthy', why: serving }
      : {
          tone: problems.some(({ tone }) => tone === 'bad') ? 'bad' : 'busy',
          title: problems.map(({ title }) => title).join(' · '),
          why: [...(refusingIn(facts).length === 0 ? [serving] : []), ...problems.map(({ means }) => means)].join(' '),
        };
  }
  const isFormed = facts.names.some((holder) => holder !== null);
  return {
    tone:
      containers.some((container) => standingOf(container).tone === 'bad') ||
      (isFormed && facts.leader === null) ||
      problemsIn(facts).some(({ tone }) => tone === 'bad')
        ? 'bad'
        : 'busy',
    title: members === facts.size ? (describeUnresponsive(facts) ?? 'Converging') : `${members} of ${facts.size} containers are members`,
    why: explainDegraded(facts),
  };
}

/** A cluster that has replaced the container of a lost host is complete, but may not survive the loss of another. */
function riskIn(facts: ClusterFacts): string {
  const byAgent = Map.groupBy(membersIn(facts), ({ agentId }) => facts.agents[agentId ?? '']?.hostname);
  const [hostname] = [...byAgent].find(([, members]) => members.length > 1 && 2 * members.length >= facts.size) ?? [];
  return hostname === undefined ? '' : ` Losing ${hostname} would lose etcd's quorum.`;
}

export function membersIn({ containers }: ClusterFacts): ContainerFacts[] {
  return Object.values(containers).filter(({ phase }) => phase === 'member');
}

export function nameIn(container: ContainerFacts | undefined): string {
  return container === undefined ? 'no container' : labelOf(container);
}

function describeUnresponsive(facts: ClusterFacts): string | null {
  const unresponsive = membersIn(facts)
    .filter(({ etcd }) => !etcd.healthy)
    .map(nameIn);
  return unresponsive.length === 0 ? null : `etcd in ${unresponsive.join(', ')} is unresponsive`;
}

/** Returns the gateways that do not respond to clients. */
export function refusingIn({ gateways = [] }: ClusterFacts): readonly GatewayFacts[] {
  return gateways.filter(({ answers }) => !answers);
}

/** Returns the problems that can exist even when all containers are members, most severe first. */
function problemsIn(facts: ClusterFacts): { readonly tone: Tone; readonly title: string; readonly means: string }[] {
  const unresponsiveText = describeUnresponsive(facts);
  const refusing = refusingIn(facts);
  return [
    ...(refusing.length === 0
      ? []
      : [
          {
            tone: 'bad' as const,
            title: 'Jupyter is unreachable',
            means: `${refusing.map(({ address, why }) => `${address}: ${why}`).join('; ')}.`,
          },
        ]),
    ...(facts.storage === 'unavailable'
      ? [{ tone: 'bad' as const, title: 'The shared storage is unavailable', means: 'Files cannot be opened or saved.' }]
      : []),
    ...(unresponsiveText === null ? [] : [{ tone: 'busy' as const, title: unresponsiveText, means: 'The other members keep serving.' }]),
    ...(isHeard(facts)
      ? []
      : [{ tone: 'busy' as const, title: 'The Mesos master is unreachable', means: 'Failed containers are replaced when it is back.' }]),
  ];
}

/** Explains why the cluster is not healthy. */
function explainDegraded(facts: ClusterFacts): string {
  const standing = Object.values(facts.containers)
    .filter(({ phase }) => phase !== 'member')
    .toSorted((a, b) => a.slot - b.slot)
    .map((container) => {
      const { name = standingOf(container).word, waitsFor } = container.words ?? {};
      return { title: labelOf(container), says: `${name}${waitsFor === undefined ? '' : `, waiting for ${waitsFor}`}` };
    });
  const said = [...Map.groupBy(standing, ({ says }) => says)].map(
    ([says, alike]) => `${alike.map(({ title }) => title).join(', ')}: ${says}`,
  );
  const rest =
    facts.leader === null
      ? [facts.names.some((holder) => holder !== null) ? 'etcd is electing a leader' : 'etcd has not bootstrapped yet']
      : routeIn(facts).container !== facts.leader.taskId
        ? ['Jupyter is moving to the leader']
        : [];
  const unresponsiveText = describeUnresponsive(facts);
  // Unresponsive members are omitted here, because the title or `waitingFor` already names them.
  const problems = problemsIn(facts)
    .map(({ title }) => title)
    .filter((title) => title !== unresponsiveText);
  // While a container is missing, the cluster's own waits are only its consequences, so they are omitted.
  const doing = standing.length > 0 ? [] : (facts.waits ?? []).map((what) => `waiting for ${what}`);
  const waited = unresponsiveText === null ? facts.waitingFor : (facts.blockers ?? facts.waitingFor);
  const all = [...new Set([...said, ...rest, ...problems, ...doing, ...waited])];
  if (all.length > 0) return all.join(' · ');
  return unresponsiveText === null ? 'Assigning hostnames.' : 'The other members keep serving. It is replaced unless it recovers.';
}
