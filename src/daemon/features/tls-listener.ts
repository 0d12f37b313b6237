/**
 * Serves the API on TLS while the daemon is active, and manages the client certificates. The API has a CA of its own, so no certificate
 * of an etcd member, of the gateway or of another cluster is admitted.
 */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { issueCertificate, makeTlsAuthority, type KeyedCertificate } from '../../adapters/tls/authority.ts';
import { issueCredentials, revokeCredentials } from '../../api/routes/access.ts';
import { serverName } from '../../api/transport.ts';
import { errorMessageOf } from '../../domain/errors.ts';
import { createEvent } from '../../domain/events/catalog.ts';
import { parseListen } from '../../domain/settings.ts';
import { httpOptions } from '../api-server.ts';
import type { DaemonContext, Feature } from '../context.ts';

const secretName = 'api-ca';
const retryMs = 2_000;
const maxConnections = 256;
const dayMs = 86_400_000;

export const tlsListener: Feature = (daemon) => {
  const { settings, api, store, emit } = daemon;
  const createAuthority = async (): Promise<string> => JSON.stringify(makeTlsAuthority(`API of ${settings.name}`));
  const readAuthority = async (): Promise<KeyedCertificate> =>
    JSON.parse(await store.secret(secretName, createAuthority)) as KeyedCertificate;
  const listen = parseListen(settings.apiListen ?? '');
  let listening: AbortController | undefined;
  let apiListenError: string | undefined;
  daemon.extendStatus(() => (apiListenError === undefined ? {} : { apiListenError }));

  /** A new server also has new session ticket keys, so a revoked client cannot resume a session. */
  const restart = async (): Promise<void> => {
    if (listen === null) return;
    listening?.abort();
    const { signal } = (listening = new AbortController());
    try {
      await serve(daemon, listen, await readAuthority(), signal);
      apiListenError = undefined;
    } catch (error) {
      if (signal.aborted) return;
      // On a shared host, the previous daemon may still hold the port.
      const reason = errorMessageOf(error);
      if (reason !== apiListenError) emit(createEvent('api.listen_failed', { reason }));
      apiListenError = reason;
      const timer = setTimeout(() => void restart(), retryMs);
      signal.addEventListener('abort', () => clearTimeout(timer));
    }
  };
  daemon.onActive(restart);

  api.handle(issueCredentials, async ({ user, days }) => {
    const authority = await readAuthority();
    const { certificate, privateKey } = issueCertificate(authority, { subject: user, uses: ['client'], validForMs: days * dayMs });
    const expiresAt = new X509Certificate(certificate).validToDate.toISOString();
    emit(createEvent('api.credentials_issued', { user, expiresAt }));
    return { credentials: certificate + privateKey + authority.certificate, expiresAt, listen: settings.apiListen ?? null };
  });

  api.handle(revokeCredentials, async () => {
    try {
      await store.replaceSecret(secretName, await createAuthority());
    } finally {
      // A write that timed out may have been applied.
      if (listening !== undefined) await restart();
    }
    emit(createEvent('api.credentials_revoked', {}));
    return {};
  });
};

/** Listens until the signal aborts, which also closes every connection. */
async function serve(
  { settings, api, log }: DaemonContext,
  { address, port }: { readonly address: string; readonly port: number },
  authority: KeyedCertificate,
  signal: AbortSignal,
): Promise<void> {
  const names = [...new Set([serverName, 'localhost', '127.0.0.1', address, ...(settings.hostNames ?? [])])];
  const { certificate: cert, privateKey: key } = issueCertificate(authority, { subject: serverName, names, uses: ['server'] });
  signal.throwIfAborted();
  const server = createServer({
    ...httpOptions,
    cert,
    key,
    ca: authority.certificate,
    requestCert: true,
    rejectUnauthorized: true,
    minVersion: 'TLSv1.3',
    handshakeTimeout: 10_000,
    keepAlive: true,
    keepAliveInitialDelay: 10_000,
  });
  server.maxConnections = maxConnections;
  api.attach(server, ({ socket }) => (socket as TLSSocket).getPeerX509Certificate()?.subject.replace(/^CN=/, '') ?? 'unknown');
  const connections = new Set<Duplex>();
  server.on('connection', (socket) => connections.add(socket.once('close', () => connections.delete(socket))));
  signal.addEventListener('abort', () => connections.forEach((socket) => socket.destroy()));
  await once(server.listen({ host: address, port, signal }), 'listening', { signal });
  server.on('error', (err) => log.error({ err }, 'the TLS listener failed'));
  log.info({ listen: settings.apiListen }, 'serving the API on TLS');
}
