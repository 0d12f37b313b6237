/**
 * The summary at the top of the Cluster view: healthy, or what is wrong or pending. The cluster counts as healthy only if its gateways
 * respond too.
 */
import { quorum } from '../../domain/etcd/membership.ts';
import { routeIn, type ClusterFacts, type ContainerFacts, type GatewayFacts } from '../facts.ts';
import { hasDaemon, isHeard } from '../health.ts';
import { labelOf, standingOf, type Tone } from './containers.ts';
import { sayCount } from '#inspector/web/model/say.ts';

export interface Headline {
  readonly tone: Tone;
  readonly title: string;
  readonly why: string;
}

/** Returns the headline of a condition that explains everything else, if there is one. */
function conditionOf(facts: ClusterFacts, isLed: boolean): Headline | null {
  const containers = Object.values(facts.containers);
  if (!isLed && containers.length === 0) {
    const why = 'It is waiting for the lease. The inspector of the active daemon shows the cluster.';
    return { tone: 'busy', title: 'This daemon is not active', why };
  }
  const isServing = routeIn(facts).container !== null && (facts.gateways ?? []).length > 0;
  const jupyter = refusingIn(facts).length > 0 ? 'Jupyter is unreachable. ' : isServing ? 'Jupyter still serves. ' : '';
  if (!isLed)
    return { tone: 'bad', title: 'No daemon is active', why: `${jupyter}Showing the last known state; repairs resume when one is active.` };
  if (facts.tags.includes('paused'))
    return { tone: 'busy', title: 'Regent is paused', why: `${jupyter}Nothing is repaired until an operator resumes it.` };
  if (containers.some(({ phase }) => phase === 'ending'))
    return { tone: 'bad', title: 'Mesos has removed the framework', why: `${jupyter}Its containers stop, and Regent launches new ones.` };
  if (hasLostQuorum(facts)) {
    const next = facts.tags.includes('awaitingOperator')
      ? 'Restore the containers, or run `./regent recover` if they are permanently gone.'
      : 'Regent checks what it can recover.';
    return { tone: 'bad', title: 'etcd has lost its quorum', why: `${jupyter}Too few members respond to elect a leader. ${next}` };
  }
  const why = `${jupyter}It asks Mesos and etcd about each one, and then resumes repairs.`;
  return isAdopting(facts) ? { tone: 'busy', title: 'The daemon is adopting the containers', why } : null;
}

/** A daemon starts its charts again when it takes over, resumes or resizes the cluster. It then learns of one container at a time. */
const isRestarted = (facts: ClusterFacts): boolean => isFormed(facts) && facts.tags.includes('bootstrapping');

function isAdopting(facts: ClusterFacts): boolean {
  const containers = Object.values(facts.containers);
  if (facts.tags.includes('loading') || containers.some(({ tags }) => tags.includes('adopting'))) return true;
  // A cluster that has just bootstrapped has a leader, but no route yet.
  return isRestarted(facts) && (!hasLeader(facts) || (containers.every(hasVote) && routeIn(facts).container !== null));
}

/** The daemon declares the loss only after a timeout, but the containers' deaths show it at once. */
function hasLostQuorum(facts: ClusterFacts): boolean {
  const isOutvoted = isFormed(facts) && !isRestarted(facts) && Object.values(facts.containers).filter(hasVote).length < quorumOf(facts);
  return !hasLeader(facts) && (isOutvoted || facts.tags.includes('quorumLost') || facts.tags.includes('forcingNewCluster'));
}

/** The titles of what is wrong, other than missing containers. */
export function troublesIn(facts: ClusterFacts): readonly string[] {
  const condition = conditionOf(facts, hasDaemon(facts));
  return (condition === null ? problemsIn(facts) : [condition]).map(({ title }) => title);
}

export const isFormed = ({ names }: ClusterFacts): boolean => names.some((holder) => holder !== null);

export const quorumOf = ({ voters, size }: ClusterFacts): number => quorum(voters ?? size);

export const hasVote = ({ phase, etcd }: ContainerFacts): boolean =>
  phase !== 'lost' && (etcd.role === 'leader' || etcd.role === 'follower');

const hasLeader = ({ containers, leader }: ClusterFacts): boolean =>
  Object.values(containers).some((each) => each.taskId === leader?.taskId && hasVote(each));

/** @param isLed whether a daemon is active; without one, the facts are stale and nothing is repaired */
export function headlineOf(facts: ClusterFacts, isLed: boolean): Headline {
  const condition = conditionOf(facts, isLed);
  if (condition !== null) return condition;
  const containers = Object.values(facts.containers);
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
  const degraded = describeUnresponsive(facts) ?? problemsIn(facts)[0]?.title ?? 'Converging';
  const title = members === facts.size ? degraded : `${members} of ${facts.size} containers are members`;
  return {
    tone:
      containers.some((container) => standingOf(container).tone === 'bad') ||
      (isFormed(facts) && facts.leader === null) ||
      problemsIn(facts).some(({ tone }) => tone === 'bad')
        ? 'bad'
        : 'busy',
    title,
    why: explainDegraded(facts, title),
  };
}

/** A cluster that has replaced the container of a lost host is complete, but may not survive the loss of another. */
function riskIn(facts: ClusterFacts): string {
  const byAgent = Map.groupBy(membersIn(facts), ({ agentId }) => facts.agents[agentId ?? '']?.hostname);
  const [hostname] = [...byAgent].find(([, members]) => members.length > 1 && 2 * members.length >= facts.size) ?? [];
  return hostname === undefined ? '' : ` Losing ${hostname} would lose etcd's quorum.`;
}

/** A daemon that adopts a member takes it through these phases again. */
const adoptionPhases: ReadonlySet<string> = new Set(['launching', 'provisioning', 'joining']);

/** The containers that have joined etcd, including those that are set up again. An evicted one counts while its etcd responds. */
export function membersIn({ containers }: ClusterFacts): ContainerFacts[] {
  return Object.values(containers).filter(
    (each) => each.phase === 'member' || (hasVote(each) && (each.etcd.healthy || adoptionPhases.has(each.phase))),
  );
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

const effectOfUnresponsive = (facts: ClusterFacts): string =>
  membersIn(facts).some(({ hostsJupyter, etcd }) => hostsJupyter && !etcd.healthy)
    ? 'Jupyter may have to move.'
    : 'The other members keep serving.';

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
    ...(unresponsiveText === null ? [] : [{ tone: 'busy' as const, title: unresponsiveText, means: effectOfUnresponsive(facts) }]),
    ...(isHeard(facts)
      ? []
      : [{ tone: 'busy' as const, title: 'The Mesos master is unreachable', means: 'Failed containers are replaced when it is back.' }]),
  ];
}

/** A recording may have this wait after every planned move, also when no container was evicted. */
const correctedWaits: Readonly<Record<string, string>> = {
  'the evicted container to be replaced or removed': 'the containers to report the planned change',
};

/** Explains why the cluster is not healthy. */
function explainDegraded(facts: ClusterFacts, headline: string): string {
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
  const rest = !hasLeader(facts)
    ? [isFormed(facts) ? 'the daemon sees no etcd leader' : 'etcd has not bootstrapped yet']
    : routeIn(facts).container !== facts.leader?.taskId
      ? ['Jupyter is starting on the leader']
      : [];
  const unresponsiveText = describeUnresponsive(facts);
  // Unresponsive members are omitted here, because the title or `waitingFor` already names them.
  const problems = problemsIn(facts)
    .map(({ title }) => title)
    .filter((title) => title !== unresponsiveText && title !== headline);
  // While a container is missing, the cluster's own waits are only its consequences, so they are omitted.
  const doing = standing.length > 0 ? [] : (facts.waits ?? []).map((what) => `waiting for ${correctedWaits[what] ?? what}`);
  const waited = unresponsiveText === null ? facts.waitingFor : (facts.blockers ?? facts.waitingFor);
  const all = [...new Set([...said, ...rest, ...problems, ...doing, ...waited])];
  if (all.length > 0) return all.join(' · ');
  return unresponsiveText === null
    ? (problemsIn(facts)[0]?.means ?? 'Assigning hostnames.')
    : `${effectOfUnresponsive(facts)} It is replaced unless it recovers.`;
}
