/** Provides the notifications statechart with its store and its destinations. */
import { randomUUID } from 'node:crypto';
import { createActor, fromPromise, type Actor } from 'xstate';
import { readNotifyConfig, type NotifyConfig, type SiteProxy } from '../../adapters/notify/destinations.ts';
import { send } from '../../adapters/notify/send.ts';
import { hasCode } from '../../api/errors.ts';
import { errorMessageOf } from '../../domain/errors.ts';
import { createEvent, type ReportEvent } from '../../domain/events/catalog.ts';
import { fence } from '../../domain/fence.ts';
import { optionalFormats, requireKnownFormat } from '../../domain/formats.ts';
import {
  emptyOutbox,
  type Attempt,
  type Delivery,
  type Findings,
  type Message,
  type Observation,
  type Outbox,
} from '../../domain/notifications/outbox.ts';
import { letterOf, type Letter, type Sender } from '../../domain/notifications/render.ts';
import { notificationsMachine } from '../../machines/monitoring/notifications.machine.ts';
import type { IncidentStore } from '../../ports/incident-store.ts';
import { sharedResult } from '../../util/shared-result.ts';
import { createReportMailer, type MailedJobs } from './report-mailer.ts';
import { Transit } from './transit.ts';

interface NotifierOptions {
  /** Read at each use, so that destinations can change while the daemon runs. */
  readonly file: string;
  readonly site?: SiteProxy;
  readonly store: IncidentStore & { holdsLease(): boolean };
  readonly find: (outbox: Outbox) => Findings;
  readonly jobs?: MailedJobs;
  readonly sender: () => Sender;
  readonly emit: ReportEvent;
}

export interface Notifier {
  /** Not started yet. */
  readonly actor: Actor<typeof notificationsMachine>;
  /** Sends a message to every destination, once and without storing it. */
  readonly test: () => Promise<readonly Pick<Attempt, 'label' | 'failure'>[]>;
  /** Returns what keeps messages from arriving. */
  readonly errors: () => readonly string[];
}

export function createNotifier({ file, site, store, find, jobs, sender, emit }: NotifierOptions): Notifier {
  const readConfig = sharedResult(() => readNotifyConfig(file, site), 0);
  const readIds = async (): Promise<readonly string[]> => (await readConfig()).destinations.map(({ id }) => id);
  const courier = fence({ send }, store, []);
  const transit = new Transit();
  const mailer = jobs && createReportMailer(jobs, courier.send);
  const letterFor = (message: Message, { jupyterUrl }: NotifyConfig): Letter =>
    letterOf(message, { ...sender(), ...(jupyterUrl !== undefined && { url: jupyterUrl }) });

  async function deliver(deliveries: readonly Delivery[]): Promise<readonly Attempt[]> {
    const config = await readConfig();
    for (const delivery of deliveries) {
      const { destination, message, report } = delivery;
      const to = config.destinations.find(({ id }) => id === destination);
      if (to) transit.start(delivery, to.label, () => courier.send(to, letterFor(message, config)));
      else if (report && mailer)
        transit.start(delivery, destination, () =>
          mailer.deliver(report, config.recipientOf(report.to), letterFor(message, config), delivery),
        );
    }
    return transit.collect();
  }

  async function load(): Promise<Outbox> {
    const bytes = await store.readIncidentRecord('notifications').catch((error: unknown) => {
      if (!hasCode(error, 'REGENT_STORE_CORRUPT')) throw error;
      // Starting again announces every present problem, which is better than silence.
      emit(createEvent('notify.failed', { reason: errorMessageOf(error) }));
      return null;
    });
    if (bytes === null) return emptyOutbox(Date.now());
    const { format, ...outbox } = JSON.parse(bytes.toString()) as Outbox & { format: unknown };
    requireKnownFormat('notifications', format, 'the outbox of notifications');
    return outbox;
  }

  function save(outbox: Outbox): Promise<void> {
    const json = JSON.stringify({ format: optionalFormats.notifications, ...outbox });
    return store.writeIncidentRecords(new Map([['notifications', Buffer.from(json)]]));
  }

  async function observe(outbox: Outbox): Promise<Observation> {
    const destinations = await readIds();
    // The reports under way come first, so that they count towards the limit and their outcomes are collected.
    const reports = [...transit.deliveries.filter(({ report }) => report), ...(mailer?.waiting() ?? [])];
    return { destinations, reports, findings: find(outbox), nowMs: Date.now(), id: randomUUID(), random: Math.random() };
  }

  const machine = notificationsMachine.provide({
    actors: {
      loadOutbox: fromPromise(load),
      observe: fromPromise(({ input }) => observe(input)),
      saveOutbox: fromPromise(({ input }) => save(input)),
      deliver: fromPromise(({ input }) => deliver(input)),
    },
  });
  const actor = createActor(machine);
  actor.on('decision', ({ type: _type, ...event }) => emit(event));

  return {
    actor,
    async test() {
      const notices = [{ code: 'notify.test', title: 'This is a test of the notifications', path: 'lab' }];
      const message = { id: randomUUID(), atMs: Date.now(), notices, doneFor: [] };
      const config = await readConfig();
      const letter = letterFor(message, config);
      return Promise.all(config.destinations.map(async (to) => ({ label: to.label, failure: await courier.send(to, letter) })));
    },
    errors() {
      const { context, error } = actor.getSnapshot();
      const failure = error === undefined ? context.failure : errorMessageOf(error);
      return failure === null ? Object.values(context.outbox?.retries ?? {}).map(({ label, reason }) => `${label}: ${reason}`) : [failure];
    },
  };
}
