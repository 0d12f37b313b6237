/** Whether a deployment routes its containers' connections. */
import type { Settings } from '../../../domain/settings.ts';
import { settingsOf, type Deployment } from '../deployment.ts';

/** Whether Regent can route egress, which it does only on hosts and in a Calico that it manages. */
export const canRoute = ({ mesos, network }: Settings): boolean => mesos === undefined && network === undefined;

/** Returns the mode to deploy. A routed name opens more than a proxied one, so only a new cluster is routed by default. */
export function egressModeFor(settings: Settings, deployed: Pick<Deployment, 'egressMode'> | undefined): 'routed' | 'proxy' {
  if (!canRoute(settings)) return 'proxy';
  return settings.egressMode ?? deployed?.egressMode ?? (deployed === undefined ? 'routed' : 'proxy');
}

/** Returns the note for `upgrade`, unless the operator has already chosen. */
export function egressModeAdvice(deployment: Pick<Deployment, 'egressMode' | 'values'>): readonly string[] {
  if (deployment.egressMode !== undefined || 'egress-mode' in deployment.values || !canRoute(settingsOf(deployment))) return [];
  return [
    'egress stays proxy-only. For databases and other TCP clients, read docs/guides/egress.md, set `egress-mode: routed` and deploy.',
  ];
}
