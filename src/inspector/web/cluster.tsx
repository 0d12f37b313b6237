/** The Cluster view: agents with their containers, the leader, pending waits and recent events at the selected moment. */
import { memo, type ReactNode } from 'react';
import { routeIn, type ClusterFacts } from '../facts.ts';
import type { Json } from '#inspector/feed-format.ts';
import { clusterAt } from './cluster-at.ts';
import { ContainerCard, LostCard, type Shown } from './cards.tsx';
import { byHostname, labelled, labelOf } from './containers.ts';
import { Explained, Meanings } from './explained.tsx';
import { hasDaemon, isHeard } from '../health.ts';
import { headlineOf, isFormed, membersIn, nameIn, quorumOf, refusingIn } from './headline.ts';
import { incidentsOf } from './incidents.ts';
import { passagesOf, recentLoss } from './life-cycle.ts';
import { withoutIds } from './names.ts';
import { sayCount, saySince, sayTime } from '#inspector/web/model/say.ts';
import { Mark, type Tone } from '#inspector/web/parts/icons.tsx';
import { Compared } from '#inspector/web/parts/compared.tsx';
import type { Moment } from '#inspector/web/model/moment.ts';
import { session } from '#inspector/web/session.ts';
import { RecentEvents } from './recent-events.tsx';
import { WatchButton } from './watch.tsx';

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
        <Headline facts={facts} moment={moment} />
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

/** Prepares facts for a diff: drops derived text and timestamps, and splits the state path into one field per region. */
function comparable(facts: ClusterFacts | null): Json | undefined {
  if (facts === null) return undefined;
  const regions = facts.state.split('; ').map((path) => [path.slice(0, path.lastIndexOf('.')), path.slice(path.lastIndexOf('.') + 1)]);
  const text = JSON.stringify({ ...facts, state: Object.fromEntries(regions) as Json }, (key, value: unknown) =>
    ['tags', 'words', 'waits', 'waitingFor', 'blockers', 'sinceMs', 'label', 'displayNames'].includes(key) ? undefined : value,
  );
  return JSON.parse(text) as Json;
}

/** Replaces the headline while the page is disconnected, to warn that the state below may be stale. */
function DisconnectedHeadline({ isRefused, atMs }: { readonly isRefused: boolean; readonly atMs: number }) {
  const isDemo = session.hello?.demo !== undefined;
  return (
    <header className="headline">
      <div className="headline-words">
        <p className="headline-title">
          <Mark tone="bad" size={18} />{' '}
          {isRefused ? 'Access to this page has expired' : `The ${isDemo ? 'demo' : 'daemon'} is not responding`}
        </p>
        <p className="headline-why">
          Showing the state at {sayTime(atMs).slice(0, 8)}.{' '}
          {isRefused
            ? `Get a new URL from “${session.hello?.command}”, or from the program that serves this page.`
            : `${isDemo ? '' : 'The containers keep running. '}Reconnecting.`}
        </p>
      </div>
    </header>
  );
}

function Headline({ facts, moment }: Shown) {
  const containers = Object.values(facts.containers);
  const leader = containers.find(({ taskId }) => taskId === facts.leader?.taskId);
  const host = containers.find(({ taskId }) => taskId === routeIn(facts).container);
  const { tone, title, why } = headlineOf(facts, hasDaemon(facts));
  const plain = (text: string): string => withoutIds(moment.store, moment.position, labelled(text, facts));
  const incident = incidentsOf(moment.store).findLast(({ seq }) => seq <= moment.seq);
  return (
    <header className="headline">
      <div className="headline-words">
        <p className="headline-title">
          <Mark tone={tone} size={18} /> {plain(title)}
        </p>
        <p className="headline-why">{plain(why)}</p>
      </div>
      {incident !== undefined && <WatchButton incident={incident} isPrimary />}
      <dl className="figures">
        <Figure
          term="etcd leader"
          note={
            facts.leader === null ? (isFormed(facts) ? 'unknown' : 'none yet') : `term ${facts.leader.raftTerm}${leader ? '' : ', lost'}`
          }
        >
          {leader === undefined ? '–' : plain(labelOf(leader))}
        </Figure>
        <Figure term="Jupyter" note={`epoch ${routeIn(facts).epoch}`}>
          {routeIn(facts).container === null ? 'closed' : plain(nameIn(host))}
        </Figure>
        <Figure term="Members" note={`quorum ${quorumOf(facts)}`}>{`${membersIn(facts).length} / ${facts.size}`}</Figure>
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
/** With more containers than this, a low window leaves out their life cycles. */
const maxTallCards = 3;

function Agents({ facts, moment }: Shown) {
  const slots = byHostname(facts).map((container) => {
    const passages = passagesOf(moment.store, container.slot, moment.position);
    const loss = recentLoss(passages, container.taskId, moment.atMs);
    return { container, passages, loss: facts.agents[loss?.agentId ?? ''] === undefined ? undefined : loss };
  });
  const agents = Object.entries(facts.agents).toSorted(([, a], [, b]) => a.hostname.localeCompare(b.hostname, 'en', { numeric: true }));
  // The card of a lost container stands for its replacement until that has an agent.
  const unscheduled = slots.filter(({ container, loss }) => facts.agents[container.agentId ?? ''] === undefined && loss === undefined);
  const cardOf = ({ container, passages }: (typeof slots)[number]): ReactNode => (
    <ContainerCard key={container.slot} container={container} passages={passages} facts={facts} moment={moment} />
  );
  return (
    <>
      <section
        className={agents.length > maxSpaciousAgents ? 'agents many' : 'agents'}
        data-crowded={slots.length > maxTallCards}
        aria-label="Agents and their containers"
      >
        {agents.map(([agentId, { hostname, distrusted, isUnreachable = false }]) => {
          const here = slots.filter(({ container }) => container.agentId === agentId);
          return (
            <Frame
              key={agentId}
              title={labelled(hostname, facts)}
              note={here.length === 0 ? 'no container' : sayCount(here.length, 'container')}
              isUnreachable={isUnreachable}
              trouble={distrusted && labelled(distrusted, facts)}
            >
              {slots.map(
                ({ loss, ...slot }) =>
                  loss?.agentId === agentId && <LostCard key={loss.taskId} loss={loss} {...slot} facts={facts} moment={moment} />,
              )}
              {here.map(cardOf)}
            </Frame>
          );
        })}
      </section>
      {unscheduled.length > 0 && (
        <Frame title="Unscheduled" note={sayCount(unscheduled.length, 'container')} isNowhere>
          {unscheduled.map(cardOf)}
        </Frame>
      )}
    </>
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

/** The control plane panel: Mesos master, daemons, shared storage and gateway. */
function ControlPlane({ facts, moment }: Shown) {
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
  // A recording may lack `leading`, hence the loose comparison.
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
      : [...moment.store.tracks.values()].findLast(({ name, born }) => name === actor && born <= moment.position);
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
