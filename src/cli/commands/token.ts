import type { Options } from '../../config/options.ts';
import { findCluster } from '../../targets/find-target.ts';
import type { Output } from '../../util/output.ts';

type TokenOptions = Options & { readonly url?: boolean };

export async function token(options: TokenOptions, output: Output): Promise<number> {
  const cluster = await findCluster(options);
  const { token: jupyter, url: address } = await cluster.jupyterLogin();
  const url = `${address}?token=${jupyter}`;
  if (output.json) output.out(`${JSON.stringify({ name: cluster.name, token: jupyter, url })}\n`);
  else output.out(`${options.url === true ? url : jupyter}\n`);
  return 0;
}
