/** Runs the notifications on the active daemon, also while the cluster is paused. An invalid file never keeps the daemon from starting. */
import { readReport } from '../../adapters/ssh/jobs.ts';
import { testNotifications } from '../../api/routes/notifications.ts';
import { UsageError } from '../../domain/errors.ts';
import type { Feature } from '../context.ts';
import { labUrl } from '../lab-url.ts';
import { watchCluster, type SurveyHosts } from '../notifications/watch.ts';

export function notifications(survey?: SurveyHosts): Feature {
  return async (daemon) => {
    const { settings, api, store, scheduler, shell, userSecrets, emit, log } = daemon;
    if (settings.notify === undefined) {
      const next = 'Add the setting notify, which docs/operations/notifications.md describes.';
      return api.handle(testNotifications, () => Promise.reject(new UsageError('notifications are not configured', { next })));
    }
    const { createNotifier } = await import('../notifications/notifier.ts');
    const { actor, test, errors } = createNotifier({
      file: settings.notify,
      site: settings,
      store,
      emit,
      jobs: { scheduler, readReport: (result, url) => readReport((...call) => shell.askJobs(...call), scheduler.nodes, result, url) },
      find: watchCluster(daemon, survey),
      sender: () => ({
        cluster: settings.name,
        url: daemon.status().url ?? labUrl(settings),
        secrets: userSecrets.current().map(({ value }) => value),
      }),
    });
    actor.subscribe({ error: (err) => log.error({ err }, 'the notifications have stopped') });
    daemon.onActive(() => actor.start());
    daemon.onStop(() => actor.stop());
    daemon.extendStatus(() => ({ notifyErrors: errors() }));
    api.handle(testNotifications, async () => ({
      deliveries: (await test()).map(({ label, failure }) => ({ destination: label, error: failure?.reason ?? null })),
    }));
  };
}
