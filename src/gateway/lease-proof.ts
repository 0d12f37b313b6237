/** Requests the proof of the serving lease from Jupyter. The request carries no secret. */
import { get } from 'node:http';
import type { OpenRoute } from '../domain/jupyter/jupyter-route.ts';
import { leaseProofPath, leaseProofTimeoutMs, parseLeaseProof, type LeaseProof } from '../domain/jupyter/lease-proof.ts';

const maxLength = 1_024;

/** Asks the routed Jupyter for a proof of its serving lease. Resolves to `null` on any failure. */
export function requestLeaseProof({ address: host, port }: OpenRoute): Promise<LeaseProof | null> {
  return new Promise((resolve) => {
    let body = '';
    get({ host, port, path: leaseProofPath, agent: false, signal: AbortSignal.timeout(leaseProofTimeoutMs) }, (response) => {
      response.setEncoding('utf8').on('data', (text: string) => {
        body += text;
        if (body.length > maxLength) response.destroy();
      });
      response.on('close', () => resolve(response.complete && response.statusCode === 200 ? parseLeaseProof(body) : null));
    })
      .on('error', () => resolve(null))
      .on('upgrade', (_, socket) => {
        socket.destroy();
        resolve(null);
      });
  });
}
