import type { Options } from '../../config/options.ts';
import { clusterTemplate } from '../../modes/servers/workstation/cluster-template.ts';
import { printResult, type Output } from '../../util/output.ts';
import { shellQuote } from '../../util/shell.ts';
import { createFile } from '../create-file.ts';

export function init(_: Options, output: Output, [file = 'cluster.yaml']: readonly string[]): number {
  // Private, because URLs in it may get passwords.
  createFile(file, clusterTemplate(), 0o600);
  printResult(output, { file }, `Wrote "${file}". Fill in hosts and floating-address, then run \`./regent deploy ${shellQuote(file)}\`.`);
  return 0;
}
