/** Plays an incident step by step at reading speed. A step is a moment of the replay, so the timeline and the other views follow it. */
import { useEffect, useMemo, useState, type ReactNode } from 'react';
import type { Moment } from '#inspector/web/model/moment.ts';
import type { Place } from '#inspector/web/model/place.ts';
import { sayDuration, sayTime } from '#inspector/web/model/say.ts';
import { Back, Forth } from '#inspector/web/parts/icons.tsx';
import { Empty } from '#inspector/web/parts/virtual.tsx';
import { session } from '#inspector/web/session.ts';
import { viewKeys } from '#inspector/web/view-keys.ts';
import type { detailsOf } from '../../domain/monitoring/incidents.ts';
import { ChartButton } from './chart-button.tsx';
import { clusterAt } from './cluster-at.ts';
import { incidentsOf, type Incident } from './incidents.ts';
import { currentStage, failoverStages, stages, type Passage } from './life-cycle.ts';
import { sayDowntime, sayOutage } from './names.ts';
import { watchIncident } from './open-incident.ts';
import { Strip } from './strip.tsx';
import { walkthroughOf, type Walkthrough, type WalkStep } from './walkthrough.ts';

export const watchLabel = (isFailover: boolean): string => `Watch this ${isFailover ? 'failover' : 'incident'}`;
const isFailover = ({ steps }: Incident): boolean => steps.some(({ what }) => what === 'elected' || what === 'exposed');

export function WatchButton({ incident, isPrimary = false }: { readonly incident: Incident; readonly isPrimary?: boolean }) {
  return (
    <button type="button" className={isPrimary ? 'button primary' : 'button'} onClick={() => watchIncident(incident)}>
      {watchLabel(isFailover(incident))}
    </button>
  );
}

/** Says which fault caused which downtime, unless there is only one of each. */
export function Outages({ faults, outages }: ReturnType<typeof detailsOf>) {
  if (faults.length === 1 && outages.length <= 1) return null;
  return (
    <ul className="outages">
      {outages.map((outage) => (
        <li key={outage.startMs}>Down for {sayOutage(outage)}</li>
      ))}
    </ul>
  );
}

export function WatchView({ moment, place }: { readonly moment: Moment; readonly place: Place }) {
  const { store } = moment;
  const incident = incidentsOf(store).find(({ seq }) => seq === place.incident);
  // An incident that has ended keeps its identity.
  const walkthrough = useMemo(() => (incident === undefined ? null : walkthroughOf(store, incident)), [store, incident]);
  if (incident !== undefined && walkthrough !== null) return <Player key={incident.seq} {...{ incident, walkthrough, moment }} />;
  return session.readingPast ? null : (
    <Empty title="Nothing to watch">The beginning of this incident was not recorded, or is no longer retained.</Empty>
  );
}

/** The time to read a sentence, and to look at what it changed. */
const readingMs = (sentence: string): number => 1_500 + 35 * sentence.length;

function close(): void {
  session.go({ view: session.connection === 'recording' ? 'incidents' : 'cluster', moment: null, span: null, incident: null });
}

interface PlayerProps {
  readonly incident: Incident;
  readonly walkthrough: Walkthrough;
  readonly moment: Moment;
}

function Player({ incident, walkthrough, moment }: PlayerProps) {
  const { steps, participants, leader, formerHostname } = walkthrough;
  const { store, position } = moment;
  const index = Math.max(
    0,
    steps.findLastIndex((each) => each.position <= position),
  );
  const step = steps[index] as WalkStep;
  const isOver = index === steps.length - 1 && incident.endMs !== null;
  // It plays while the page shows the moment that it selected, so any other move in time pauses it.
  const [playingAt, setPlayingAt] = useState(index === 0 && !matchMedia('(prefers-reduced-motion: reduce)').matches ? moment.seq : null);
  const isPlaying = playingAt === moment.seq && !isOver;
  const seqOf = (at: number): number | undefined => store.entries.at(steps[at]?.position ?? -1)?.seq;
  const select = (seq: number | undefined, keepsPlaying = false): void => {
    setPlayingAt(keepsPlaying ? (seq ?? null) : null);
    if (seq !== undefined) session.go({ moment: seq }, true);
  };
  const toggle = (): void => select(seqOf(isOver ? 0 : index), !isPlaying);
  const nextSeq = seqOf(index + 1);

  useEffect(() => {
    if (!isPlaying || nextSeq === undefined) return undefined;
    const timer = setTimeout(() => select(nextSeq, true), readingMs(step.sentence));
    return () => clearTimeout(timer);
  }, [isPlaying, nextSeq, step.sentence]);
  useEffect(() => {
    const keys = { ArrowLeft: () => select(seqOf(index - 1)), ArrowRight: () => select(nextSeq), ' ': toggle, k: toggle, Escape: close };
    for (const [key, act] of Object.entries(keys)) viewKeys.set(key, act);
    return () => Object.keys(keys).forEach((key) => viewKeys.delete(key));
  });
  useEffect(() => {
    const current = document.querySelector<HTMLElement>('.watch-steps [aria-current]');
    if (document.activeElement?.matches('.watch-steps button') === true) current?.focus({ preventScroll: true });
    // Only the list scrolls. On a phone it is below the stages, which must stay in sight.
    current?.closest('ol')?.scrollTo({ top: current.offsetTop - 120 });
  }, [index]);

  const { failovers } = incident;
  const gone = participants.filter(({ passages }) => ['Lost', 'Replacing'].includes(passages.at(-1)?.stage ?? ''));
  const namesOf = (isFailure: boolean): string =>
    gone.flatMap(({ passages, lastName }) => ((passages.at(-1)?.cause === 'failure') === isFailure ? lastName : [])).join(', ');
  const [lost, stopped] = [namesOf(true), namesOf(false)];
  const unnoticedMs = failovers.reduce((sum, { detectionMs }) => sum + (detectionMs ?? 0), 0);
  return (
    <div className="watch">
      <section className="watch-main" aria-label="Current step">
        <header className="buttons">
          <h2>
            {failovers.length > 1 ? `${failovers.length} failovers` : isFailover(incident) ? 'Failover' : 'Incident'} at{' '}
            {sayTime(incident.startMs).slice(0, 8)}
          </h2>
          <span className="quiet grow">
            Step {index + 1} of {steps.length}
            {incident.endMs === null && ' so far'}
          </span>
          <button type="button" className="button icon" aria-label="Previous step" title="←" onClick={() => select(seqOf(index - 1))}>
            <Back />
          </button>
          <button type="button" className="button play primary" title="Space" onClick={toggle}>
            {isPlaying ? 'Pause' : isOver ? 'Replay' : 'Play'}
          </button>
          <button type="button" className="button icon" aria-label="Next step" title="→" onClick={() => select(nextSeq)}>
            <Forth />
          </button>
          <button type="button" className="button" title="Esc" onClick={close}>
            Close
          </button>
        </header>
        <div className="watch-caption" aria-live="polite">
          <p className="watch-sentence">{step.sentence}</p>
          <p className="quiet">{sayTiming(steps, index, incident)}</p>
        </div>
        <Rows incident={incident} walkthrough={walkthrough} moment={moment} />
      </section>
      <aside className="watch-side" aria-label="Steps and outcome">
        <p className="quiet">Steps overlap. Times count from the start.</p>
        <ol className="watch-steps panel">
          {steps.map(({ position: at, sentence, atMs }, k) => (
            <li key={at}>
              <button type="button" aria-current={k === index ? 'step' : undefined} onClick={() => select(seqOf(k))}>
                <span>{k + 1}</span> <span>{sentence}</span> <span>{k === 0 ? '' : `at ${sayDuration(atMs - incident.startMs)}`}</span>
              </button>
            </li>
          ))}
        </ol>
        <dl className="watch-outcome panel">
          <dt>Lost</dt>
          <dd>{lost || 'no container'}</dd>
          {stopped !== '' && (
            <>
              <dt>Stopped</dt>
              <dd>{stopped}</dd>
            </>
          )}
          <dt>Leader now</dt>
          <dd>
            {leader}
            {formerHostname !== undefined && <span className="quiet">, formerly {formerHostname}</span>}
          </dd>
          <dt>Downtime</dt>
          <dd>
            {incident.downtimeMs === 0 ? 'none measured' : sayDowntime(incident)}
            {unnoticedMs > 0 && <span className="quiet">, plus at most {sayDuration(unnoticedMs)} until it was noticed</span>}
            <Outages {...incident} />
          </dd>
        </dl>
      </aside>
    </div>
  );
}

function sayTiming(steps: readonly WalkStep[], index: number, { startMs, endMs }: Incident): string {
  const { atMs, tookMs, isAtEnd = false } = steps[index] as WalkStep;
  const at = sayDuration(atMs - startMs);
  if (index === 0) return 'The steps are slowed down for reading. All durations are real.';
  if (index === steps.length - 1 && endMs !== null) return `The whole repair took ${at}.`;
  if (tookMs === null) return `This step began at ${at}.`;
  if (isAtEnd) return `This step ended at ${at}, and took ${sayDuration(tookMs)}.`;
  const overlaps = atMs + tookMs > (steps[index + 1]?.atMs ?? Infinity);
  return `This step began at ${at}, and took ${sayDuration(tookMs)}${overlaps ? ', during which the next steps went on' : ''}.`;
}

/** The life cycle of each container that takes part, and the stages of the failover, at the selected moment. */
function Rows({ incident, walkthrough: { participants, failover, steps }, moment }: PlayerProps) {
  const { store, position, atMs } = moment;
  const hostnames = clusterAt(store, position)?.displayNames ?? {};
  const sinceMs = store.entries.at(steps[0]?.position ?? -1)?.atMs ?? incident.startMs;
  const hasFailed =
    incident.failovers.some(
      (each) => each.kind === 'failover' && atMs >= each.atMs - (each.detectionMs ?? 0) && atMs < each.atMs + each.downtimeMs,
    ) ||
    participants.some(
      ({ role, passages }) =>
        role === 'Old leader' &&
        passages.some((each) => each.path === 'lost' && each.position <= position) &&
        currentStage(failover, position) === 'Serving',
    );
  const isBehind =
    hasFailed && position > (steps[0]?.position ?? position) && currentStage(failover, position)?.startsWith('Serving') === true;
  // The stages of an earlier failover do not count as passed in the next.
  const round = failover.findLastIndex((each, k) => each.stage === 'Serving again' && (failover[k + 1]?.position ?? Infinity) <= position);
  const row = (
    key: string,
    role: string,
    name: string,
    all: readonly string[],
    passages: readonly Passage[],
    note?: string,
    title: ReactNode = role,
  ) => (
    <section key={key} className="watch-row" aria-label={`${role}: ${name}`}>
      <h3>
        {title} <span>{name}</span> {note !== undefined && <em>{note}</em>}
      </h3>
      <Strip
        stages={all}
        passages={passages.filter((each) => each.position <= position)}
        current={currentStage(passages, position)}
        sinceMs={sinceMs + 1}
      />
    </section>
  );
  return (
    <div className={isBehind ? 'watch-rows panel behind' : 'watch-rows panel'}>
      {participants.map(({ taskId, role, name, passages }) => {
        const hostname = hostnames[taskId];
        const isGone = passages.findLast((each) => each.position <= position)?.stage.match(/Lost|Replacing/) != null;
        const renamed =
          hostname === undefined || name.startsWith(`${hostname} `) ? undefined : `${isGone ? 'last' : 'now'} named ${hostname}`;
        const note = passages.some(({ replacedAt = Infinity }) => replacedAt <= position) ? 'replaced' : renamed;
        const title = (
          <ChartButton passages={passages} moment={moment}>
            {role}
          </ChartButton>
        );
        return row(taskId, role, name.replace(/^a new container \((.*)\)$/, 'on $1'), stages, passages, note, title);
      })}
      {row(
        'failover',
        'Failover',
        'the statechart that moves Jupyter',
        failoverStages,
        failover.slice(round + 1),
        isBehind ? 'has not reacted yet' : undefined,
      )}
    </div>
  );
}
