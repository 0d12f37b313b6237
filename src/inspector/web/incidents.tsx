/** The Incidents view: one row per incident, with its downtime, recovery time, waterfall and logged events. */
import { Fragment, memo, useState } from 'react';
import type { Place } from '#inspector/web/model/place.ts';
import { earliestMsOf, incidentsOf, isRetained, type Incident } from './incidents.ts';
import type { Milestone } from './milestones.ts';
import { sayDowntime, sayNamed } from './names.ts';
import { openIncident } from './open-incident.ts';
import { useStoredIncidents } from './stored-incidents.ts';
import { Outages, WatchButton, watchLabel } from './watch.tsx';
import { Waterfall } from './waterfall.tsx';
import { keyOfFailover } from '../../domain/monitoring/failovers.ts';
import { describeFaults, detailsOf, type Incident as StoredIncident } from '../../domain/monitoring/incidents.ts';
import { linkToStored, storedId } from '#inspector/web/stored.ts';
import { sayCount, sayDuration, sayTime } from '#inspector/web/model/say.ts';
import { storyOf } from '#inspector/web/model/story-lines.ts';
import { Mark } from '#inspector/web/parts/icons.tsx';
import { Empty } from '#inspector/web/parts/virtual.tsx';
import type { Moment } from '#inspector/web/model/moment.ts';
import { session } from '#inspector/web/session.ts';

const stepLabels: Readonly<Record<Milestone['what'], string>> = {
  fault: 'fault',
  inactive: 'no daemon active',
  active: 'daemon active',
  lost: 'container lost',
  stopped: 'container stopped',
  elected: 'leader elected',
  exposed: 'route opened',
  whole: 'healthy',
};

const sortColumns = {
  startMs: 'When',
  downtimeMs: 'Downtime',
  wholeMs: 'Recovery time',
} as const;
type SortColumn = keyof typeof sortColumns;

function durationMs({ startMs, endMs }: Pick<Incident, 'startMs' | 'endMs'>, nowMs: number): number {
  return (endMs ?? nowMs) - startMs;
}

/** Whether a stored incident is, or includes, one of the page's own. */
const includes = (stored: StoredIncident, { startMs, endMs }: Incident): boolean =>
  stored.startMs <= (endMs ?? Infinity) && (stored.outcome === 'ongoing' || startMs <= stored.endMs);

const date = new Intl.DateTimeFormat(undefined, { month: 'short', day: 'numeric' });
const sayWhen = (atMs: number): string => `${date.format(atMs)}, ${sayTime(atMs).slice(0, 8)}`;

export const IncidentsView = memo(function IncidentsView({ moment, place }: { readonly moment: Moment; readonly place: Place }) {
  const { incident: chosen } = place;
  const [order, setOrder] = useState<SortColumn>('startMs');
  const { store } = moment;
  const stored = useStoredIncidents();
  const own = incidentsOf(store);
  const earlier = stored.incidents.filter((each) => !own.some((incident) => includes(each, incident)));
  const oldest = store.entries.at(store.entries.first);
  const since = oldest === undefined || oldest.seq <= 1 || session.readingPast ? null : sayWhen(oldest.atMs);
  const chronological = [...earlier, ...own].toSorted((a, b) => a.startMs - b.startMs);
  const sortValue = (incident: (typeof chronological)[number]): number =>
    order === 'wholeMs' ? durationMs(incident, store.atMs) : incident[order];
  const sorted = chronological.toSorted((a, b) => sortValue(b) - sortValue(a));
  // The page of a stored incident lists that one first.
  const incidents = storedId === null ? sorted : sorted.toSorted((a, b) => Number('seq' in b) - Number('seq' in a));
  return (
    <div className="incidents-view">
      <header className="view-head">
        <h2>Incidents</h2>
        <span className="quiet">{sayCount(incidents.length, 'incident')}</span>
        {since !== null && <span className="quiet">The events begin at {since}.</span>}
        {stored.problem !== null && <span className="bad">{stored.problem}</span>}
        <span className="grow" />
        <Spark title="Downtime" values={chronological.map(({ downtimeMs }) => downtimeMs)} say={sayDuration} />
        <Spark title="Recovery time" values={chronological.map((incident) => durationMs(incident, store.atMs))} say={sayDuration} />
        <Spark title="Failures" values={own.map(({ failures }) => failures)} say={String} />
        <Spark title="Replication lag" values={own.map(({ lag }) => lag)} say={(lag) => sayCount(lag, 'entry', 'entries')} />
      </header>
      {incidents.length === 0 ? (
        <Empty title="No incident">
          {since === null ? 'The cluster has been healthy since it started.' : `None began after ${since}.`}
        </Empty>
      ) : (
        // eslint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- a scrollable region must be focusable
        <section className="scroller panel" tabIndex={0} aria-label="Incidents">
          <table className="incidents">
            <thead>
              <tr>
                {stored.incidents.length > 0 && <th scope="col">ID</th>}
                {Object.entries(sortColumns).map(([key, title]) => (
                  <th key={key} scope="col" aria-sort={order === key ? 'descending' : 'none'}>
                    <button type="button" className="inline" onClick={() => setOrder(key as SortColumn)}>
                      {title}
                      {order === key ? ' ↓' : ''}
                    </button>
                  </th>
                ))}
                <th scope="col">Cause and timeline</th>
                <th scope="col">Playback</th>
              </tr>
            </thead>
            <tbody>
              {incidents.map((incident) => {
                if (!('seq' in incident)) return <StoredRow key={`stored ${incident.id}`} incident={incident} />;
                const id =
                  stored.incidents.length === 0 ? null : String(stored.incidents.find((each) => includes(each, incident))?.id ?? '–');
                return (
                  <Fragment key={incident.seq}>
                    <Row id={id} incident={incident} moment={moment} isOpen={incident.seq === chosen} />
                    {incident.seq === chosen && <Details incident={incident} moment={moment} columns={id === null ? 5 : 6} />}
                  </Fragment>
                );
              })}
            </tbody>
          </table>
        </section>
      )}
    </div>
  );
});

const sparkHeight = 22;

/** A sparkline with one bar for each of the last 40 incidents, oldest first. */
function Spark({
  title,
  values,
  say,
}: {
  readonly title: string;
  readonly values: readonly number[];
  readonly say: (value: number) => string;
}) {
  const shown = values.slice(-40);
  const most = Math.max(1, ...shown);
  if (shown.length < 2) return null;
  return (
    <span className="spark">
      <span className="quiet">
        {title}, at most {say(Math.max(...shown))}
      </span>
      <svg width={shown.length * 5} height={sparkHeight} aria-hidden="true">
        {shown.map((value, index) => {
          const barHeight = Math.max(1, (value / most) * sparkHeight);
          // eslint-disable-next-line react/no-array-index-key -- a bar has no identity other than its position
          return <rect key={index} x={index * 5} y={sparkHeight - barHeight} width={4} height={barHeight} />;
        })}
      </svg>
    </span>
  );
}

/** An incident that is not in the page's feed. Its link opens its recording. */
function StoredRow({ incident }: { readonly incident: StoredIncident }) {
  const { id, startMs, endMs, outcome, downtimeMs, recordingBytes } = incident;
  const details = detailsOf(incident);
  return (
    <tr>
      <td>{id}</td>
      <td>{sayWhen(startMs)}</td>
      <td className={downtimeMs > 0 ? 'bad' : ''}>{downtimeMs === 0 ? '–' : sayDowntime({ downtimeMs, ...details })}</td>
      <td>{outcome === 'recovered' ? sayDuration(endMs - startMs) : outcome === 'ongoing' ? outcome : 'not before the cluster stopped'}</td>
      <td className="wide-cell">
        <span className="cause">{describeFaults(details.faults)}</span>{' '}
        {recordingBytes === 0 ? (
          <span className="quiet">(no recording)</span>
        ) : (
          <a href={linkToStored(String(id))} aria-label={`Replay incident ${id}`}>
            Replay
          </a>
        )}
        <Outages {...details} />
      </td>
      <td>
        {recordingBytes > 0 && (
          <a className="button" href={`${linkToStored(String(id))}#view=watch`}>
            {watchLabel(downtimeMs > 0)}
          </a>
        )}
      </td>
    </tr>
  );
}

interface RowProps {
  /** `null` if the table has no such column. */
  readonly id: string | null;
  readonly incident: Incident;
  readonly moment: Moment;
  readonly isOpen: boolean;
}

function Row({ id, incident, moment, isOpen }: RowProps) {
  const { store } = moment;
  const { startMs, endMs, downtimeMs, faults, steps } = incident;
  const toggle = (): void => (isOpen ? session.go({ incident: null }) : openIncident(incident, endMs));
  return (
    // The button of the cause does the same for the keyboard.
    <tr aria-current={isOpen} onClick={({ target }) => (target as Element).closest('button') === null && toggle()}>
      {id !== null && <td>{id}</td>}
      <td>{sayWhen(startMs)}</td>
      <td className={downtimeMs > 0 ? 'bad' : ''}>{downtimeMs === 0 ? '–' : sayDowntime(incident)}</td>
      <td>{endMs === null ? `${sayDuration(durationMs(incident, store.atMs))}, ongoing` : sayDuration(endMs - startMs)}</td>
      <td className="wide-cell">
        <button type="button" className="inline cause" aria-expanded={isOpen} onClick={toggle}>
          <Mark tone={endMs === null ? 'bad' : 'plain'} size={10} /> {describeFaults(faults)}
        </button>
        <Outages {...incident} />
        <ol className="steps">
          {steps.map((step) => (
            <li key={`${step.seq} ${step.what}`}>
              <button type="button" className="inline" onClick={() => session.travel(step.seq)} title={`${sayTime(step.atMs)}: go there`}>
                {stepLabels[step.what]}
                <span className="quiet">
                  {' '}
                  {step.atMs === startMs ? sayTime(startMs).slice(0, 8) : `+${sayDuration(step.atMs - startMs)}`}
                </span>
              </button>
            </li>
          ))}
        </ol>
      </td>
      <td>{isRetained(store, incident) ? <WatchButton incident={incident} /> : <span className="quiet">Its events were dropped</span>}</td>
    </tr>
  );
}

/** The waterfall and the log of the open incident, across the table's width. */
function Details({ incident, moment, columns }: Pick<RowProps, 'incident' | 'moment'> & { readonly columns: number }) {
  const { store } = moment;
  const { startMs, endMs, failovers } = incident;
  return (
    <tr className="details">
      <td colSpan={columns} className="wide-cell">
        {failovers.map((failover) => (
          <Waterfall key={keyOfFailover(failover)} failover={failover} atMs={moment.atMs} />
        ))}
        <ol className="detail-list course">
          {storyOf(store)
            .filter(({ line }) => line.atMs >= earliestMsOf(incident) && line.atMs <= (endMs ?? Infinity))
            .map(({ line }) => (
              <li key={line.seq} className={line.seq <= moment.seq ? 'reached' : ''}>
                <span className="quiet">{`${line.atMs < startMs ? '−' : '+'}${sayDuration(Math.abs(line.atMs - startMs))}`}</span>{' '}
                <button type="button" className="inline" onClick={() => session.travel(line.seq)}>
                  {sayNamed(store, line)}
                </button>
              </li>
            ))}
        </ol>
      </td>
    </tr>
  );
}
