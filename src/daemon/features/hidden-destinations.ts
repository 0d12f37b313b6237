/** Warns in `apply` and in the status if one of the cluster's own networks hides a destination of `egress`. */
import { listedNetworks } from '../../adapters/egress/listed-networks.ts';
import { hiddenDestinationWarnings, type OwnNetwork } from '../../domain/egress/own-networks.ts';
import { onSnapshot } from '../cluster-logic.ts';
import type { Feature } from '../context.ts';
import { egressInEffect } from '../settings.ts';

export function hiddenDestinations(own: readonly OwnNetwork[]): Feature {
  return ({ settings, actor, afterApply, extendStatus }) => {
    const entries = (): readonly string[] => egressInEffect(settings, actor.getSnapshot().context.commands);
    let checked: string | undefined;
    let egressWarnings: readonly string[] = [];

    async function check(): Promise<readonly string[]> {
      const key = (checked = entries().join());
      const warnings = hiddenDestinationWarnings(await listedNetworks(entries()), own);
      if (key === checked) egressWarnings = warnings;
      return warnings;
    }

    onSnapshot(actor, () => void (checked === entries().join() || check()));
    afterApply.add(async ({ egress }) => (egress === undefined ? [] : check()));
    extendStatus(() => (egressWarnings.length === 0 ? {} : { egressWarnings }));
  };
}
