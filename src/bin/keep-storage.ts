/** `keep-storage.ts HOST_FILE [NAME]`: the keeper of one host of a CephFS. `NAME` is that of a deployment on servers. */
import { readFileSync, watchFile } from 'node:fs';
import type { CephHost } from '../storage/ceph/host.ts';
import { runKeeper } from '../storage/ceph/keeper.ts';
import { tryRead } from '../util/files.ts';

const [hostFile = '', name] = process.argv.slice(2);
const findServingHost =
  name === undefined ? () => Promise.resolve(null) : (await import('../modes/servers/serving-host.ts')).servingHostFinder(name);

const described = readFileSync(hostFile, 'utf8');
// Its supervisor restarts it. A deploy would restart one keeper at a time, and only once a new replica has joined.
watchFile(hostFile, { interval: 500 }, () => tryRead(hostFile) === described || process.exit(0));

runKeeper(JSON.parse(described) as CephHost, findServingHost, (line) => void process.stdout.write(`${line}\n`));
