import { statSync } from 'node:fs';
import { UsageError } from '../../domain/errors.ts';
import type { Options } from '../../config/options.ts';
import { planCopy } from '../../operations/ssh/copy-plan.ts';
import { findCluster } from '../../modes/find-target.ts';
import { withLogin, loginTo } from '../../operations/ssh/login.ts';
import type { Output } from '../../util/output.ts';

type CpOptions = Options & { readonly quiet?: boolean };

export async function cp(options: CpOptions, _: Output, args: readonly string[]): Promise<number> {
  const transfers = planCopy(args, (path) => {
    try {
      return statSync(path).isDirectory() ? 'folder' : 'file';
    } catch (cause) {
      if (['ENOENT', 'ENOTDIR'].includes((cause as NodeJS.ErrnoException).code ?? '')) return null;
      throw new UsageError(`cannot access "${path}"`, { cause, next: 'Check the path and its permissions.' });
    }
  });
  const cluster = await findCluster(options);
  const containers = await cluster.containers();
  const logins = transfers.map(({ container }) => loginTo(cluster, container ?? `${cluster.name}-0`, containers, 'regent'));
  let status = 0;
  for (const [k, login] of logins.entries()) {
    const operands = transfers[k]?.operands(`${login.user}@${login.address}`) ?? [];
    // -s selects SFTP, so no file name passes through a shell.
    const result = await withLogin(login, 'scp', ['-s', '-r', '-p', ...(options.quiet === true ? ['-q'] : []), '--', ...operands]);
    if (result > 128) return result;
    status ||= result;
  }
  return status;
}
