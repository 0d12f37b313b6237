import { readClusterFiles } from '../../modes/local/access/cluster-files.ts';
import type { Options } from '../../config/options.ts';
import { runDocker } from '../../modes/local/access/docker.ts';
import { findLocalName } from '../../modes/find-target.ts';
import { statSync } from 'node:fs';
import type { Output } from '../../util/output.ts';

const onServers = 'List the containers with `./regent status`, and enter one with `./regent ssh NAME-0`.';

export async function docker(options: Options, _: Output, args: readonly string[]): Promise<number> {
  // Docker's own `--config` names a folder, so a file there was meant for Regent.
  const config = args[0] === '--config' ? args[1] : /^--config=(.*)/.exec(args[0] ?? '')?.[1];
  if (config !== undefined && statSync(config, { throwIfNoEntry: false })?.isFile() === true)
    findLocalName({ config }, 'docker', onServers);
  return runDocker(readClusterFiles(findLocalName(options, 'docker', onServers)).cluster, args);
}
