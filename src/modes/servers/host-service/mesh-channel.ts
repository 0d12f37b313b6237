/** Connects one host to the host service of another. */
import { readFileSync } from 'node:fs';
import { connect, type PeerCertificate, type SecureContextOptions } from 'node:tls';
import { tlsFiles } from '../parts/certificates.ts';
import type { HostPaths } from '../paths.ts';
import type { OpenHost } from '../protocol.ts';

export const hostServicePort = 7444;
/** The kernel accepts a connection even while the service is starting. This allows for one lost packet. */
const connectTimeoutMs = 2_000;

export function hostIdentity(paths: HostPaths): SecureContextOptions {
  const pem = readFileSync(tlsFiles(paths).host);
  return { ca: readFileSync(tlsFiles(paths).ca), cert: pem, key: pem, minVersion: 'TLSv1.3' };
}

/** Checks the subject, because less privileged services have certificates from the same CA. */
export const isHostCertificate = ({ subject }: PeerCertificate): boolean => subject?.CN === 'host';

export function overMesh(paths: HostPaths): OpenHost {
  return ({ meshAddress }) => {
    const socket = connect({ host: meshAddress, port: hostServicePort, ...hostIdentity(paths) });
    // After this process was busy, timers fire before pending I/O events, so let a completed connection be reported first.
    const expire = (): void => void setImmediate(() => socket.connecting && socket.destroy(new Error('no response in the mesh')));
    setTimeout(expire, connectTimeoutMs).unref();
    return socket.setNoDelay().setKeepAlive(true, 10_000);
  };
}
