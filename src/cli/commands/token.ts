import type { Options } from '../../config/options.ts';
import { findCluster } from '../../targets/find-target.ts';
import { printResult, type Output } from '../../util/output.ts';

type TokenOptions = Options & { readonly url?: boolean };

export async function token(options: TokenOptions, output: Output): Promise<number> {
  const cluster = await findCluster(options);
  const { token: jupyter, url: address } = await cluster.jupyterLogin();
  const url = `${address}?token=${jupyter}`;
  printResult(output, { name: cluster.name, token: jupyter, url }, options.url === true ? url : jupyter);
  return 0;
}
