import { verifyCluster } from '../../api/routes/diagnostics.ts';
import type { Feature } from '../../daemon/context.ts';
import { Queues } from '../../domain/queues.ts';

/** Serves `verify`. The probes are loaded on first use. Runs are serialized, because each puts load on the containers. */
export const verification: Feature = (daemon) => {
  const queues = new Queues();
  daemon.api.handle(verifyCluster, (_, { signal }) =>
    queues.add('verify', async () => {
      signal.throwIfAborted();
      return (await import('./from-daemon.ts')).verifyFromDaemon(daemon);
    }),
  );
};
