/** Tells the user when the session has ended. Otherwise the refused requests look like an outage. */
import { PageConfig } from '@jupyterlab/coreutils';
import { ServerConnection } from '@jupyterlab/services';
import { request } from '../request.ts';

const checkEveryMs = 5_000;

export async function watchSession(): Promise<void> {
  // JupyterLab's notifications load their code on first use, which needs a session.
  const banner = Object.assign(document.createElement('div'), { id: 'regent-logged-out', role: 'alert' });
  // Another tab keeps this one's unsaved changes.
  const link = Object.assign(document.createElement('a'), {
    textContent: 'Log in',
    href: `${PageConfig.getBaseUrl()}login`,
    target: '_blank',
  });
  banner.append('Your session has ended. ', link);
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, checkEveryMs));
    if (document.hidden) continue;
    try {
      await request('api/me?no_track_activity=1');
      banner.remove();
    } catch (error) {
      if (error instanceof ServerConnection.ResponseError && error.response.status === 403 && !banner.isConnected)
        document.body.append(banner);
    }
  }
}
