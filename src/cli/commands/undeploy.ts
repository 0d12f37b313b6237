import { UsageError } from '../../domain/errors.ts';
import type { Options } from '../../config/options.ts';
import { confirm } from '../confirm.ts';
import { readClusterFile } from '../../modes/servers/workstation/cluster-file.ts';
import { fileArgument } from '../file-argument.ts';
import { printResult, type Output } from '../../util/output.ts';
import { removeDeployment } from '../../modes/servers/workstation/undeploy.ts';

type UndeployOptions = Options & { readonly purge?: boolean; readonly force?: boolean; readonly yes?: boolean };

export async function undeploy(options: UndeployOptions, output: Output, args: readonly string[]): Promise<number> {
  const file = readClusterFile(fileArgument(args, options), { isApplied: false });
  const { name } = file.settings;
  const { purge = false, force = false, yes = false } = options;
  const canAsk = process.stdin.isTTY && !output.json;
  if (purge && !yes && !canAsk) throw new UsageError(`--purge deletes all data of ${name}`, { next: 'Confirm that with --yes.' });
  const approve = async (hosts: readonly string[]): Promise<boolean> =>
    yes || !canAsk || confirm(`Remove ${name} from ${hosts.join(', ')}, and ${purge ? 'DELETE' : 'keep'} its data?`);

  const result = await removeDeployment(file, { purge, force, approve }, output);
  if (result === null) return 1;
  const { removed, hosts, kept, packages } = result;
  const lines = [
    removed ? `The cluster ${name} is removed from ${hosts.join(', ')}.` : `These hosts have no cluster ${name}.`,
    ...kept.map((folder) => `Its files, etcd keys and token are kept in ${folder}; \`./regent deploy FILE\` starts it again.`),
    ...(purge && file.settings.storage !== undefined ? [`The site's share in ${file.settings.storage} was not deleted.`] : []),
    ...(purge && file.settings.infraEtcd !== undefined ? [`Delete /regent/${name}/ in the site's etcd before you reuse the name.`] : []),
    ...(packages.length === 0 ? [] : [`These Debian packages stay installed, with their services disabled: ${packages.join(' ')}`]),
  ];
  printResult(output, result, lines.join('\n'));
  return 0;
}
