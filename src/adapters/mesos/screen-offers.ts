/** Wraps a scheduler, so that each offer arrives with the reason why no container may start on its agent, if there is one. */
import { errorMessageOf } from '../../domain/errors.ts';
import type { PlacementOffer } from '../../domain/mesos/placement.ts';
import type { MesosScheduler } from '../../ports/mesos.ts';

/** Resolves to the obstacle of each agent by id, with `null` for an agent that has none. */
export type FindObstacles = () => Promise<ReadonlyMap<string, string | null>>;

/** Only offers are delayed. An agent that cannot be checked has an obstacle too. */
export function screenOffers(scheduler: MesosScheduler, findObstacles: FindObstacles): MesosScheduler {
  const screen = async (offers: readonly PlacementOffer[]): Promise<readonly PlacementOffer[]> => {
    const found = await findObstacles().catch(errorMessageOf);
    return offers.map((offer) => {
      const obstacle = typeof found === 'string' ? `the agents cannot be checked: ${found}` : found.get(offer.agentId);
      return obstacle === null ? offer : { ...offer, obstacle: obstacle ?? `Mesos does not list the agent ${offer.hostname}` };
    });
  };
  return {
    ...scheduler,
    subscribe(options, onEvent) {
      /** The ids of the delayed offers that are still valid. */
      const pending = new Set<string>();
      const subscription = scheduler.subscribe(options, (event) => {
        if (event.type === 'mesos.rescind') pending.delete(event.offerId);
        if (event.type === 'mesos.disconnected' || event.type === 'mesos.subscribed') pending.clear();
        if (event.type !== 'mesos.offers') return onEvent(event);
        for (const { offerId } of event.offers) pending.add(offerId);
        void screen(event.offers).then((screened) => {
          const offers = screened.filter(({ offerId }) => pending.delete(offerId));
          return offers.length === 0 ? undefined : onEvent({ ...event, offers });
        });
      });
      return {
        ...subscription,
        close() {
          pending.clear();
          subscription.close();
        },
      };
    },
  };
}
