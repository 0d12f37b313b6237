/** Tells the user when the session has ended. Otherwise the refused requests look like an outage. */
import { Notification } from '@jupyterlab/apputils';
import { PageConfig } from '@jupyterlab/coreutils';
import { ServerConnection } from '@jupyterlab/services';
import { request } from '../request.ts';

const checkEveryMs = 5_000;

export async function watchSession(): Promise<void> {
  // Another tab keeps this one's unsaved changes.
  const logIn = (event: MouseEvent): void => {
    event.preventDefault();
    window.open(`${PageConfig.getBaseUrl()}login`, '_blank', 'noopener');
  };
  const notify = (): string =>
    Notification.error('Your session has ended. Nothing can be saved or run until you log in again.', {
      autoClose: false,
      actions: [{ label: 'Log in', callback: logIn }],
    });
  for (let shown: string | null = null; ;) {
    await new Promise((resolve) => setTimeout(resolve, checkEveryMs));
    if (document.hidden) continue;
    try {
      await request('api/me?no_track_activity=1');
      if (shown !== null) Notification.dismiss(shown);
      shown = null;
    } catch (error) {
      if (error instanceof ServerConnection.ResponseError && error.response.status === 403) shown ??= notify();
    }
  }
}
