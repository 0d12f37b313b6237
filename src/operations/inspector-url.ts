import { RegentError, UsageError } from '../domain/errors.ts';
import type { Cluster } from './target.ts';

/** The inspector's URL, with the read-only token or the one that also allows sending events. */
export async function readInspectorUrl({ name, api, tokens, restartAdvice }: Cluster, kind: 'inspector' | 'control'): Promise<string> {
  const token = (await tokens())[kind];
  if (token === null)
    throw new UsageError(`--control: the cluster ${name} was started without --allow-control`, {
      next: `Omit --control, or ${restartAdvice('--allow-control')}.`,
    });
  const { inspector } = await api.status();
  if (inspector === null)
    throw new RegentError('REGENT_NO_INSPECTOR', `the inspector of ${name} is not running`, {
      next: `Check \`./regent logs daemon\`, or ${restartAdvice('--inspect 127.0.0.1:0')}.`,
    });
  return `${inspector}?token=${token}`;
}
