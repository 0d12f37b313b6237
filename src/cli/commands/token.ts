import type { Options } from '../../config/options.ts';
import { RegentError } from '../../domain/errors.ts';
import { findCluster } from '../../modes/find-target.ts';
import { printResult, type Output } from '../../util/output.ts';

type TokenOptions = Options & { readonly url?: boolean };

export async function token(options: TokenOptions, output: Output): Promise<number> {
  const cluster = await findCluster(options, { allowsStandby: true });
  const { token: jupyter, url: address } = await cluster.jupyterLogin();
  if (jupyter === null)
    throw new RegentError('REGENT_LOGINS_ON', "logins are on, so Jupyter's token gives no access", {
      next: `Run \`./regent users add NAME --role editor\`, and create a personal token at ${new URL('login/account', address).href}.`,
    });
  const url = `${address}?token=${jupyter}`;
  printResult(output, { name: cluster.name, token: jupyter, url }, options.url === true ? url : jupyter);
  return 0;
}
