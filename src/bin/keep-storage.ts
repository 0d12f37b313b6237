/** `keep-storage.ts HOST_FILE [NAME]`: the keeper of one host of a CephFS. `NAME` is that of a deployment on servers. */
import { readFileSync } from 'node:fs';
import type { CephHost } from '../storage/ceph/host.ts';
import { runKeeper } from '../storage/ceph/keeper.ts';

const [hostFile = '', name] = process.argv.slice(2);
const findServingHost =
  name === undefined ? () => Promise.resolve(null) : (await import('../modes/servers/serving-host.ts')).servingHostFinder(name);

runKeeper(JSON.parse(readFileSync(hostFile, 'utf8')) as CephHost, findServingHost, (line) => void process.stdout.write(`${line}\n`));
