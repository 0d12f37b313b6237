import { RegentError } from '../../domain/errors.ts';
import { endpointsOf, EtcdError, type EtcdServers } from '../clients/etcd-json.ts';

/** Wraps an error of the infra etcd as `REGENT_STORE_UNREACHABLE`. A `RegentError` is returned unchanged. */
export function storeFailure(servers: EtcdServers, error: unknown): RegentError {
  if (error instanceof RegentError) return error;
  const refusal = error instanceof EtcdError ? error.refusal : null;
  return new RegentError(
    'REGENT_STORE_UNREACHABLE',
    refusal === null ? `the infra etcd at ${endpointsOf(servers).join(', ')} did not answer` : `the infra etcd refused: ${refusal}`,
    { cause: error, next: 'Check `./regent logs infra-etcd`.' },
  );
}
