import { existsSync } from 'node:fs';
import { RegentError } from '../../domain/errors.ts';
import { hint } from '../../domain/hint.ts';
import { isBootServiceInstalled } from '../../targets/local/boot-service.ts';
import { requireKnownState, rigPaths } from '../../targets/local/description.ts';
import { requireRoot } from '../../util/require-root.ts';
import { confirm } from '../confirm.ts';
import { sayWhenInterrupted } from '../../util/interrupted.ts';
import type { Output } from '../../util/output.ts';
import { stopCluster } from '../../targets/local/lifecycle/stop.ts';

export async function down(options: Readonly<Record<string, unknown>>, output: Output): Promise<number> {
  requireRoot();
  const name = String(options['name']);
  const purge = options['purge'] === true;
  const force = options['force'] === true;
  requireKnownState(name);
  if (purge && options['yes'] !== true) await confirmPurge(name);
  sayWhenInterrupted(output.err, `Run ${hint(purge ? 'down --purge' : 'down', name)} to finish.`);
  const { removed, kept, snapshot } = await stopCluster(name, { purge, force }, output);
  if (output.json) {
    output.out(`${JSON.stringify({ name, removed, kept, snapshot })}\n`);
    return 0;
  }
  output.out(removed ? `The cluster ${name} is down.\n` : `The cluster ${name} was not running.\n`);
  if (purge && removed) output.out('Its files, etcd keys and settings are deleted.\n');
  if (snapshot !== null) output.out(`Its etcd keys are saved in the snapshot ${snapshot.file}.\n`);
  if (isBootServiceInstalled(name)) output.out(`It starts again at the next boot, unless you run ${hint('service uninstall', name)}.\n`);
  if (kept.length > 0)
    output.out(`Kept for the next \`up\` (${hint('down --purge', name)} deletes them):\n${kept.map((path) => `  ${path}\n`).join('')}`);
  return 0;
}

async function confirmPurge(name: string): Promise<void> {
  if (!process.stdin.isTTY || !process.stderr.isTTY || !existsSync(rigPaths(name).state)) return;
  if (await confirm(`Delete the cluster ${name} with all its files, etcd keys and tokens?`)) return;
  throw new RegentError('REGENT_CANCELLED', 'cancelled: nothing was stopped or deleted', {
    next: `To stop the cluster and keep its data, run ${hint('down', name)}.`,
  });
}
