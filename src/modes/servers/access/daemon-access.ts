/** The two ways to the active daemon of a deployment: its TLS listener, and its UNIX socket through the host service. */
import { X509Certificate } from 'node:crypto';
import { hostname } from 'node:os';
import type { Duplex } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { ApiClient } from '../../../api/client.ts';
import { hasCode } from '../../../api/errors.ts';
import { DaemonGroup, type Dial } from '../../../api/failover.ts';
import { issueCredentials } from '../../../api/routes/access.ts';
import { isAuthenticationError, openConnection } from '../../../api/transport.ts';
import { controlHosts, type Deployment } from '../deployment.ts';
import { HostCall } from '../protocol.ts';
import { errorMessageOf } from '../../../domain/errors.ts';
import { saveKnown, type KnownDeployment } from './cache.ts';
import type { SshRoute } from './selection.ts';
import type { Servers } from './servers.ts';
import { attempt } from '../../../util/attempt.ts';

const redialMs = 250;
/** How long TLS may take before SSH is tried. */
const directTimeoutMs = 3_000;
const credentialDays = 30;
const renewBeforeMs = 86_400_000;
const sshOnlyMs = 600_000;

export function clientFor(name: string, connect: Dial): ApiClient {
  const adviceIfDown = 'Run `./regent status` for the state of each host, and `./regent logs daemon`.';
  return new ApiClient({ description: `the hosts of ${name}`, connect }, { adviceIfDown });
}

/** Connects through the host service. This needs root on the hosts instead of credentials, and also reaches the routes that TLS refuses. */
export function throughHosts({ open, deployment }: Servers): Dial {
  let current: { readonly hosts: string; readonly group: DaemonGroup } | undefined;
  return async (connecting) => {
    const control = controlHosts(await deployment());
    const dials = control.map((host): Dial => async (signal) => {
      const call = new HostCall(open(host), 'api', null);
      await call.next(signal);
      return call.stream;
    });
    const hosts = JSON.stringify(control);
    if (current?.hosts !== hosts) current = { hosts, group: new DaemonGroup(dials) };
    return current.group.connect(connecting).catch((cause: unknown) => {
      throw new Error(connecting.aborted ? 'no daemon is active' : errorMessageOf(cause), { cause });
    });
  };
}

/** Connects to the active daemon's TLS listener. Rejects at once if a daemon does not match the credentials. */
function overTls(deployment: Deployment, credentials: string): Dial {
  const refused = new AbortController();
  const dials = controlHosts(deployment).map(({ address }): Dial => async (signal) => {
    for (;;) {
      try {
        return await openConnection({ endpoints: [`https://${address}:${deployment.ports.api}`], credentials }, signal);
      } catch (error) {
        if (isAuthenticationError(error)) refused.abort(error);
        await delay(redialMs, undefined, { signal });
      }
    }
  });
  const group = new DaemonGroup(dials);
  return (signal) =>
    group.connect(AbortSignal.any([signal, refused.signal])).catch((error: unknown) => {
      throw refused.signal.reason ?? error;
    });
}

function isCurrent(credentials: string | undefined): credentials is string {
  return attempt(() => new X509Certificate(credentials ?? '').validToDate.getTime() - Date.now() > renewBeforeMs) ?? false;
}

/**
 * Prefers TLS with cached credentials. If they are missing, expiring or revoked, it gets new ones over SSH. If only SSH reaches the
 * daemon, it uses that.
 */
export function fromWorkstation(name: string, servers: Servers, { known, sshUser, sshConfig }: SshRoute): Dial {
  const overSsh = throughHosts(servers);
  let cached: Partial<KnownDeployment> = known ?? {};
  let direct: Dial | undefined;
  const update = (change: Partial<KnownDeployment> & Pick<KnownDeployment, 'deployment'>): void => {
    cached = saveKnown({ ...cached, sshUser, sshConfig, ...change });
    direct = undefined;
  };

  const tryDirect = async (...signals: AbortSignal[]): Promise<Duplex | null> => {
    const { deployment, credentials } = cached;
    if (deployment === undefined || !isCurrent(credentials)) return null;
    direct ??= overTls(deployment, credentials);
    return direct(AbortSignal.any(signals)).catch((error: unknown) => {
      if (isAuthenticationError(error)) cached = { ...cached, credentials: undefined };
      return null;
    });
  };

  const repair = async (signal: AbortSignal): Promise<Duplex> => {
    const deployment = await servers.refresh();
    update({ deployment });
    const briefly = (): Promise<Duplex | null> => tryDirect(signal, AbortSignal.timeout(directTimeoutMs));
    if (isCurrent(cached.credentials)) {
      // Waits for the end of a failover, which must not be mistaken for a blocked port.
      (await overSsh(signal)).destroy();
      const connection = await briefly();
      if (connection !== null) return connection;
    }
    if (!isCurrent(cached.credentials)) {
      const user = `${process.env['USER'] ?? 'operator'}@${hostname()}`.replace(/[^\w.@-]/g, '_').slice(0, 64);
      const { credentials } = await clientFor(name, () => overSsh(signal)).call(issueCredentials, { user, days: credentialDays });
      update({ deployment, credentials });
      const connection = await briefly();
      if (connection !== null) return connection;
    }
    const connection = await overSsh(signal);
    update({ deployment, sshOnlyUntilMs: Date.now() + sshOnlyMs });
    return connection;
  };

  return async (signal) => {
    const prefersSsh = Date.now() < (cached.sshOnlyUntilMs ?? 0);
    const connection = await (prefersSsh ? overSsh(signal).catch(() => null) : tryDirect(signal, AbortSignal.timeout(directTimeoutMs)));
    if (connection !== null) return connection;
    cached = { ...cached, sshOnlyUntilMs: undefined };
    return repair(signal).catch(async (error: unknown) => {
      // If SSH fails, keep trying TLS: with valid credentials, it succeeds once a failover ends.
      const late = hasCode(error, 'REGENT_NOT_UP') ? null : await tryDirect(signal);
      if (late === null) throw error;
      return late;
    });
  };
}
