import { getHistory } from '../../api/routes/failovers.ts';
import { errorMessageOf } from '../../domain/errors.ts';
import { createEvent } from '../../domain/events/catalog.ts';
import type { Feature } from '../context.ts';
import { FailoverStore } from '../history/store.ts';
import { watchFailovers } from '../history/watch.ts';

const retryMs = 5_000;

export const history: Feature = ({ actor, api, emit, gateways, store, tokens }) => {
  const failovers = new FailoverStore({
    store,
    exclusively: (work) => tokens.exclusively(work),
    onError: (error) => emit(createEvent('store.write_failed', { record: 'failover history', reason: errorMessageOf(error) })),
    retryMs,
  });
  watchFailovers(actor, {
    now: Date.now,
    refusingSinceMs: () => gateways.now().find(({ answers }) => !answers)?.sinceMs,
    onFailover: (failover) => void failovers.add(failover),
  });
  api.handle(getHistory, async () => ({ failovers: await failovers.list() }));
};
