/** The Cluster view: agents with their containers, the leader, pending waits and recent events at the selected moment. */
import { memo, type ReactNode } from 'react';
import { withContainerLabels } from '../../domain/containers/container-labels.ts';
import { releasedActor } from '../../domain/monitoring/released-names.ts';
import { routeIn, type ClusterFacts, type ContainerFacts } from '../facts.ts';
import type { Json } from '#inspector/feed-format.ts';
import { clusterAt } from './cluster-at.ts';
import { byHostname, labelOf, sayKernels, standingOf } from './containers.ts';
import { Explained, Meanings } from './explained.tsx';
import { isHeard } from '../health.ts';
import { headlineOf, membersIn, nameIn, refusingIn } from './headline.ts';
import { leafPaths } from '#inspector/web/model/values.ts';
import { sayAgo, sayCount, sayDuration, saySince, sayTime } from '#inspector/web/model/say.ts';
import { standingIn, waitingOf, wordsAt } from '#inspector/web/model/waiting.ts';
import { Book, Crown, Hourglass, Mark, type Tone } from '#inspector/web/parts/icons.tsx';
import { Compared } from '#inspector/web/parts/compared.tsx';
import type { Moment } from '#inspector/web/model/moment.ts';
import { session } from '#inspector/web/session.ts';
import { RecentEvents } from './recent-events.tsx';

export const ClusterView = memo(function ClusterView({ moment }: { readonly moment: Moment }) {
  const facts = clusterAt(moment.store, moment.position);
  if (facts === null) {
    return (
      <div className="empty">
        <strong>No cluster yet</strong>
        <p>The program has not reported a cluster yet. The other views show its statecharts, messages and event log.</p>
      </div>
    );
  }
  return (
    <div className="cluster says-stale">
      {moment.isLive && (session.connection === 'lost' || session.connection === 'refused') ? (
        <DisconnectedHeadline isRefused={session.connection === 'refused'} atMs={moment.atMs} />
      ) : (
        <Headline facts={facts} isLed={hasDaemon(facts)} />
      )}
      <div className="cluster-body">
        <div className="cluster-main">
          <Agents facts={facts} moment={moment} />
        </div>
        <aside className="cluster-side" aria-label="Infrastructure">
          <Compared moment={moment} valueAt={(position) => comparable(clusterAt(moment.store, position))} />
          <ControlPlane facts={facts} moment={moment} />
          <RecentEvents moment={moment} />
        </aside>
      </div>
      <Meanings />
    </div>
  );
});

const labelled = (text: string, { displayNames = {} }: ClusterFacts): string => withContainerLabels(text, displayNames);

/** Prepares facts for a diff: drops derived text and timestamps, and splits the state path into one field per region. */
function comparable(facts: ClusterFacts | null): Json | undefined {
  if (facts === null) return undefined;
  const regions = facts.state.split('; ').map((path) => [path.slice(0, path.lastIndexOf('.')), path.slice(path.lastIndexOf('.') + 1)]);
  const text = JSON.stringify({ ...facts, state: Object.fromEntries(regions) as Json }, (key, value: unknown) =>
    ['words', 'waits', 'waitingFor', 'blockers', 'sinceMs', 'label', 'displayNames'].includes(key) ? undefined : value,
  );
  return JSON.parse(text) as Json;
}

/** Replaces the headline while the page is disconnected, to warn that the state below may be stale. */
function DisconnectedHeadline({ isRefused, atMs }: { readonly isRefused: boolean; readonly atMs: number }) {
  return (
    <header className="headline">
      <div className="headline-words">
        <p className="headline-title">
          <Mark tone="bad" size={18} /> {isRefused ? 'Access to this page has expired' : 'The daemon is not responding'}
        </p>
        <p className="headline-why">
          Showing the state at {sayTime(atMs).slice(0, 8)}.{' '}
          {isRefused
            ? `Get a new URL from “${session.hello?.command}”, or from the program that serves this page.`
            : 'The containers keep running. Reconnecting.'}
        </p>
      </div>
    </header>
  );
}

/** Whether a daemon is active. Without one, the facts are stale and nothing is repaired. */
function hasDaemon({ daemons }: ClusterFacts): boolean {
  return daemons.some(({ leads }) => leads);
}

function Headline({ facts, isLed }: { readonly facts: ClusterFacts; readonly isLed: boolean }) {
  const containers = Object.values(facts.containers);
  const leader = containers.find(({ taskId }) => taskId === facts.leader?.taskId);
  const host = containers.find(({ taskId }) => taskId === routeIn(facts).container);
  const isFormed = facts.names.some((holder) => holder !== null);
  const { tone, title, why } = headlineOf(facts, isLed);
  return (
    <header className="headline">
      <div className="headline-words">
        <p className="headline-title">
          <Mark tone={tone} size={18} /> {title}
        </p>
        <p className="headline-why">{labelled(why, facts)}</p>
      </div>
      <dl className="figures">
        <Figure
          term="etcd leader"
          note={
            facts.leader === null
              ? isFormed
                ? 'being elected'
                : 'none yet'
              : `term ${facts.leader.raftTerm}${leader === undefined ? ', lost' : ''}`
          }
        >
          {leader === undefined ? '–' : nameIn(leader)}
        </Figure>
        <Figure term="Jupyter" note={`epoch ${routeIn(facts).epoch}`}>
          {routeIn(facts).container === null ? 'closed' : nameIn(host)}
        </Figure>
        <Figure term="Members" note={`quorum ${Math.floor(facts.size / 2) + 1}`}>{`${membersIn(facts).length} / ${facts.size}`}</Figure>
      </dl>
    </header>
  );
}

function Figure({ term, note, children }: { readonly term: string; readonly note: string; readonly children: ReactNode }) {
  return (
    <div>
      <dt>{term}</dt>
      <dd>{children}</dd>
      <dd className="figure-note">
        <Explained text={note} />
      </dd>
    </div>
  );
}

/** With more agents than this, the layout is compact so that all of them fit on the screen. */
const maxSpaciousAgents = 6;

function Agents({ facts, moment }: { readonly facts: ClusterFacts; readonly moment: Moment }) {
  const containers = byHostname(facts);
  // Agents follow the order of their containers, and empty ones come last.
  const rankOf = (agentId: string): number => [...containers.map((container) => container.agentId), agentId].indexOf(agentId);
  const agents = Object.entries(facts.agents).toSorted(
    ([aId, a], [bId, b]) => rankOf(aId) - rankOf(bId) || a.hostname.localeCompare(b.hostname, 'en', { numeric: true }),
  );
  const unscheduled = containers.filter(({ agentId }) => agentId === null || facts.agents[agentId] === undefined);
  return (
    <section className={agents.length > maxSpaciousAgents ? 'agents many' : 'agents'} aria-label="Agents and their containers">
      {agents.map(([agentId, { hostname, distrusted, isUnreachable = false }]) => {
        const here = containers.filter((container) => container.agentId === agentId);
        return (
          <Frame
            key={agentId}
            title={labelled(hostname, facts)}
            note={here.length === 0 ? 'no container' : sayCount(here.length, 'container')}
            isUnreachable={isUnreachable}
            trouble={distrusted && labelled(distrusted, facts)}
          >
            {here.map((container) => (
              <Container key={container.slot} container={container} facts={facts} moment={moment} />
            ))}
          </Frame>
        );
      })}
      {unscheduled.length > 0 && (
        <Frame title="Unscheduled" note={sayCount(unscheduled.length, 'container')} isNowhere>
          {unscheduled.map((container) => (
            <Container key={container.slot} container={container} facts={facts} moment={moment} />
          ))}
        </Frame>
      )}
    </section>
  );
}

function Frame({
  title,
  note,
  trouble,
  isNowhere = false,
  isUnreachable = false,
  children,
}: {
  readonly title: string;
  readonly note: string;
  readonly trouble?: string | undefined;
  readonly isNowhere?: boolean;
  readonly isUnreachable?: boolean;
  readonly children: ReactNode;
}) {
  const heading = isNowhere || /agent/i.test(title) ? title : `Agent ${title}`;
  return (
    <section className={isNowhere ? 'agent nowhere' : isUnreachable ? 'agent unreachable' : 'agent'} aria-label={heading}>
      <h2>
        <span>{heading}</span>
        <span className="quiet">{note}</span>
      </h2>
      {isUnreachable && (
        <p className="why agent-trouble">
          <Mark tone="bad" size={11} /> Unreachable: it stopped responding, and has not been seen since.
        </p>
      )}
      {trouble !== undefined && (
        <p className="why agent-trouble">
          <Mark tone="busy" size={11} /> Not preferred: {trouble}
        </p>
      )}
      {children}
    </section>
  );
}

function Container({
  container,
  facts,
  moment,
}: {
  readonly container: ContainerFacts;
  readonly facts: ClusterFacts;
  readonly moment: Moment;
}) {
  const { tone: lastTone, word } = standingOf(container);
  // Without a daemon, nothing confirms that the container is still healthy.
  const tone = lastTone === 'good' && !hasDaemon(facts) ? 'idle' : lastTone;
  const actor = container.sessionId === null ? undefined : moment.store.stateAt(container.sessionId, moment.position);
  const definition = actor?.definitionId === undefined ? undefined : moment.store.definitions.get(actor.definitionId);
  const { timer } = actor === undefined ? { timer: null } : waitingOf(definition, actor);
  const failure = tone === 'bad' ? null : recentFailure(container, moment);
  const leads = facts.leader?.taskId === container.taskId;
  const isFirst = container.taskId === facts.names[0];
  return (
    <article className={`container ${tone}`} data-container={container.slot} data-phase={container.phase}>
      <header>
        <Mark tone={tone} size={14} />
        <h3>
          <button
            type="button"
            onClick={() => container.sessionId !== null && session.look(container.sessionId)}
            title={`Show its statechart (task ${container.taskId})`}
          >
            {labelOf(container)}
          </button>
        </h3>
        {leads && (
          <span className="badge" title="Leads etcd">
            <Crown />
            <span>leads</span>
          </span>
        )}
        {container.hostsJupyter && (
          <span className="badge" title="Serves Jupyter">
            <Book />
            <span>Jupyter</span>
          </span>
        )}
      </header>
      <p className="standing">
        <strong className={tone}>{word}</strong> <span className="quiet">{saySince(moment.atMs - container.sinceMs)}</span>
      </p>
      <p className="path mono" title="State of its statechart">
        {statePathOf(container, moment).replaceAll('.', ' › ')}
      </p>
      <dl>
        <div>
          <dt>Address</dt>
          <dd className="mono">{container.address ?? '–'}</dd>
        </div>
        <div>
          <dt>etcd</dt>
          {/* The headline already explains "term" and "quorum", so only a learner needs an explanation here. */}
          <dd>{container.etcd.role === 'learner' ? <Explained text={sayEtcd(container, facts)} /> : sayEtcd(container, facts)}</dd>
        </div>
        {container.kernels !== undefined && (
          <div className="kernels">
            <dt>Kernels</dt>
            <dd title={container.kernels.map(({ id, notebook }) => notebook ?? id).join('\n')}>{sayKernels(container.kernels)}</dd>
          </div>
        )}
        <div className="task">
          <dt>Task</dt>
          <dd className="mono" title={container.containerId ?? undefined}>
            {container.taskId}
          </dd>
        </div>
        {container.replaces !== null && container.phase !== 'member' && (
          <div>
            <dt>Replaces</dt>
            <dd>{labelled(container.replaces, facts)}</dd>
          </div>
        )}
      </dl>
      {container.words?.waitsFor !== undefined && (
        <p className="waits">
          <Hourglass />
          <span>
            Waiting for {container.words.waitsFor}
            {timer !== null && <span className="quiet"> – {sayDuration(timer.dueMs - moment.atMs)} left</span>}
          </span>
          {timer !== null && (
            <progress
              max={timer.delayMs}
              value={Math.max(0, timer.delayMs - (timer.dueMs - moment.atMs))}
              aria-label="Elapsed part of the timeout"
            />
          )}
        </p>
      )}
      {failure !== null && (
        <p className="mishap">
          <Mark tone="bad" size={12} />
          <span>
            <strong>{failure.word}</strong> {sayAgo(moment.atMs - failure.atMs)}
            {failure.why === '' ? '' : `: ${labelled(failure.why, facts)}`}
          </span>
        </p>
      )}
      {tone === 'bad' && container.why !== '' && <p className="why">{labelled(container.why, facts)}</p>}
      {container.name !== null && container.name !== facts.displayNames?.[container.taskId] && (
        <p className="why">It becomes {container.name} if it responds again. Otherwise its replacement does.</p>
      )}
      {isFirst && !leads && facts.leader !== null && <p className="why">Still holds the first hostname, which moves to the leader.</p>}
    </article>
  );
}

/** How long a container's failure stays visible. Some failures are repaired too quickly for a person to notice. */
const failureShownMs = 8_000;

function recentFailure(
  { sessionId }: ContainerFacts,
  { store, position, atMs }: Moment,
): { readonly word: string; readonly atMs: number; readonly why: string } | null {
  if (sessionId === null) return null;
  let found: { word: string; atMs: number; why: string } | null = null;
  const definition = store.definitionOf(sessionId);
  for (const [at, stay] of store.tracks.get(sessionId)?.stays.backwards(position) ?? []) {
    const path = leafPaths(stay.value)[0] ?? '';
    const { tone, word } = standingIn(wordsAt(definition, path), path);
    if (tone === 'bad')
      found = {
        word: word.startsWith('Lost') ? 'Lost' : word,
        atMs: stay.atMs,
        why: whyOf(store.stateAt(sessionId, at)?.snapshot.context),
      };
    else if (found !== null || stay.atMs < atMs - failureShownMs) break;
  }
  return found !== null && found.atMs > atMs - failureShownMs ? found : null;
}

function whyOf(context: unknown): string {
  const why = typeof context === 'object' && context !== null && 'why' in context ? context.why : '';
  return typeof why === 'string' ? why : '';
}

function sayEtcd({ etcd }: ContainerFacts, { leader }: ClusterFacts): string {
  if (etcd.role === 'none') return 'not a member';
  // `follower` would be misleading while there is no leader, so show `member`.
  const parts: string[] = [etcd.role === 'follower' && leader === null ? 'member' : etcd.role];
  if (etcd.raftTerm !== null) parts.push(`term ${etcd.raftTerm}`);
  if (!etcd.healthy) parts.push('unresponsive');
  else if (etcd.lag !== null) parts.push(etcd.lag === 0 ? 'no lag' : `${sayCount(etcd.lag, 'entry', 'entries')} behind`);
  return parts.join(', ');
}

/** The path as the container's chart draws it. The facts have its released name, which differs for some states. */
function statePathOf({ sessionId, state }: ContainerFacts, { store, position }: Moment): string {
  return leafPaths(store.stateAt(sessionId ?? '', position)?.snapshot.value)[0] ?? state;
}

/** The control plane panel: Mesos master, daemons, shared storage and gateway. */
function ControlPlane({ facts, moment }: { readonly facts: ClusterFacts; readonly moment: Moment }) {
  const isLed = hasDaemon(facts);
  const isSubscribed = isHeard(facts);
  const unresponsive = refusingIn(facts);
  const { storage } = facts;
  return (
    <section className="around panel" aria-label="Control plane">
      <Part
        tone={!isLed ? 'idle' : isSubscribed ? 'good' : 'bad'}
        title="Mesos master"
        actor="mesosSession"
        moment={moment}
        state={!isLed ? 'no active daemon' : isSubscribed ? 'subscribed' : splitCamelCase(facts.masters.state.split('.').at(-1) ?? '')}
        notes={mastersOf(facts).map((note) => labelled(note, facts))}
      />
      {!isLed && facts.daemons.length === 0 && <Part tone="bad" title="Daemon" moment={moment} state="not running" notes={[]} />}
      {facts.daemons.map((daemon) => (
        <Part
          key={daemon.id}
          tone={daemon.leads ? 'good' : 'idle'}
          title={`Daemon ${labelled(daemon.id, facts).replace(/^daemon-/, '')}`}
          moment={moment}
          state={daemon.leads ? 'active' : 'standby'}
          notes={daemon.pid === null ? [] : [`process ${daemon.pid}`]}
        />
      ))}
      <Part
        tone={!isLed ? 'idle' : storage === 'available' ? 'good' : storage === 'unavailable' ? 'bad' : 'idle'}
        title="Shared storage"
        actor="storage"
        moment={moment}
        state={!isLed ? 'no active daemon' : storage === 'unknown' ? 'not checked yet' : storage}
        notes={[]}
      />
      <Part
        tone={unresponsive.length > 0 ? 'bad' : routeIn(facts).container === null ? 'busy' : 'good'}
        title="Gateway"
        actor="failover"
        moment={moment}
        state={unresponsive.length > 0 ? 'unresponsive' : routeIn(facts).container === null ? 'closed' : 'open'}
        notes={[
          `epoch ${routeIn(facts).epoch}`,
          ...unresponsive.map(({ address, sinceMs }) => `${address}: no answer ${saySince(moment.atMs - sinceMs)}`),
        ]}
      />
    </section>
  );
}

/** One line for each configured or discovered master, with the leader marked. Falls back to the framework id. */
function mastersOf({ masters: { addresses, leading, known = [] }, frameworkId }: ClusterFacts): readonly string[] {
  const isLeading = (address: string): boolean => leading !== null && leading === address;
  if (addresses.length === 0) return frameworkId === null ? [] : [frameworkId];
  const lines = addresses.map((address) => (isLeading(address) ? `${address} leads` : address));
  const standing = known.map((address) => `${address} ${isLeading(address) ? 'leads' : 'standby'}`);
  // Recordings of earlier releases lack `leading`, hence the loose comparison.
  const isLeaderListed = leading == null || [...addresses, ...known].some(isLeading);
  return [...lines, ...(isLeaderListed ? [] : [`${leading} leads`]), ...standing];
}

/** Turns `heartbeatMissed` into `heartbeat missed`. */
function splitCamelCase(camel: string): string {
  return camel.replaceAll(/([a-z])([A-Z])/g, (_, before: string, after: string) => `${before} ${after.toLowerCase()}`);
}

function Part({
  tone,
  title,
  state,
  notes,
  actor,
  moment,
}: {
  readonly tone: Tone;
  readonly title: string;
  readonly state: string;
  readonly notes: readonly string[];
  readonly actor?: string;
  readonly moment: Moment;
}) {
  const track =
    actor === undefined
      ? undefined
      : [...moment.store.tracks.values()].findLast(
          ({ name, born }) => releasedActor(name) === releasedActor(actor) && born <= moment.position,
        );
  return (
    <div className="part">
      <Mark tone={tone} size={13} />
      <span className="grow">
        {track === undefined ? (
          <strong>{title}</strong>
        ) : (
          <button type="button" className="inline" onClick={() => session.look(track.id)} title="Show its statechart">
            {title}
          </button>
        )}
        {notes.map((note) => (
          <span key={note} className="quiet part-note" title={note}>
            {note}
          </span>
        ))}
      </span>
      <span className={tone}>{state}</span>
    </div>
  );
}
