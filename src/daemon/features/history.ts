import { realClock as clock } from '#inspector/real-clock.ts';
import { recordingLines } from '#inspector/recording.ts';
import { getHistory, getIncidentRecording } from '../../api/routes/failovers.ts';
import { UsageError, errorMessageOf } from '../../domain/errors.ts';
import { createEvent } from '../../domain/events/catalog.ts';
import { incidentOf } from '../../domain/monitoring/incidents.ts';
import { withTimeout } from '../../util/wait.ts';
import type { Feature } from '../context.ts';
import { FailoverStore } from '../history/store.ts';
import { watchFailovers } from '../../inspector/failovers/watch.ts';
import { IncidentArchive, isNewerFormat } from '../incidents/archive.ts';
import { IncidentLibrary } from '../incidents/library.ts';
import { recallLeaders } from '../incidents/recall-leaders.ts';
import { IncidentRecorder } from '../incidents/recorder.ts';

const retryMs = 5_000;
/** A standby waits for this daemon's lease meanwhile. */
const lastSaveTimeoutMs = 500;

export const history: Feature = (daemon) => {
  const { actor, api, emit, gateways, inspector, log, beforeStop, showAsLeader, showFailover, sightings, store, tokens } = daemon;
  const reportFailure = (record: string, error: unknown): void =>
    emit(createEvent('store.write_failed', { record, reason: errorMessageOf(error) }));
  const failovers = new FailoverStore({
    store,
    exclusively: (work) => tokens.exclusively(work),
    onError: (error) => reportFailure('failover history', error),
    retryMs,
  });
  watchFailovers(actor, {
    now: Date.now,
    refusingSinceMs: () => gateways.now().find(({ answers }) => !answers)?.sinceMs,
    lastSeen: sightings.lastSeen,
    onFailover: (failover) => {
      showFailover(failover);
      void failovers.add(failover);
    },
  });

  const archive = new IncidentArchive(store, Date.now, (err) => log.warn({ err }, 'ignoring a corrupt record of an incident'));
  const recorder = new IncidentRecorder({ feed: inspector.feed, clock, archive, onError: (error) => reportFailure('incident', error) });
  // No statechart emits this event, and the recorder reads only the feed.
  daemon.onEvent(({ code, severity, sentence }) => {
    if (code === 'disk.filled') inspector.feed.append({ type: '@inspector.decision', code, severity, sentence });
  });
  daemon.incident.faults = () => recorder.openFaults();
  recallLeaders(actor, recorder, showAsLeader);
  const library = new IncidentLibrary(recorder, clock);
  inspector.setArchive(library);
  beforeStop((isRequested) => withTimeout(recorder.stop(isRequested), lastSaveTimeoutMs));

  api.handle(getHistory, async () => {
    const entries = await failovers.list();
    // After a rollback, `switchover` and `chaos` still need the failovers.
    const incidents = await library.list().catch((error: unknown) => (isNewerFormat(error) ? [] : Promise.reject(error)));
    return { failovers: entries.map((entry) => ({ ...entry, incident: incidentOf(entry, incidents)?.id ?? null })), incidents };
  });

  api.handle(getIncidentRecording, async ({ id }) => {
    const feed = await library.open(String(id));
    if (feed === null) throw new UsageError(`no recording of incident ${id} is stored`, { next: 'Run `./regent history`.' });
    return [...(recordingLines(feed) ?? [])].join('');
  });
};
