/** Renews the certificate of `up --tls`, and gives the inspector any renewed certificate. The gateway watches the same files. */
import { dirname } from 'node:path';
import { ownCertificate, renewCertificate } from '../../adapters/tls/own-certificate.ts';
import { errorMessageOf } from '../../domain/errors.ts';
import { createEvent } from '../../domain/events/catalog.ts';
import type { Feature } from '../context.ts';

const renewEveryMs = 3_600_000;

export const tlsRenewal: Feature = (daemon) => {
  const { tls, settings } = daemon;
  const { tlsCert } = settings;
  if (tls === null || tlsCert === undefined) return;

  const renew = (): void => {
    if (!settings.tls || !daemon.store.holdsLease()) return;
    try {
      if (renewCertificate(tlsCert, settings.name) === 'replaced')
        daemon.emit(createEvent('tls.authority_replaced', { file: ownCertificate(dirname(tlsCert)).authority }));
    } catch (error) {
      daemon.emit(createEvent('tls.renewal_failed', { reason: errorMessageOf(error) }));
    }
  };
  const watch = tls.watch({
    onReload: (pair) => {
      if (settings.isInspectorTunnelled !== true) daemon.inspector.setCertificate(pair);
      daemon.emit(createEvent('tls.reloaded', { expires: new Date(tls.expiresMs).toISOString() }));
      renew();
    },
    onReject: (reason) => {
      daemon.emit(createEvent('tls.rejected', { reason }));
      renew();
    },
  });
  const timer = setInterval(renew, renewEveryMs);
  daemon.onActive(renew);
  daemon.onStop(() => {
    watch.stop();
    clearInterval(timer);
  });
};
