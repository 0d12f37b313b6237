/** `list-zookeeper.ts SERVER PATH`: lists a node without credentials, and prints ZooKeeper's result code. */
import { ZooKeeperSession } from '../../../src/adapters/clients/zookeeper.ts';
import { pathRequest } from '../../../src/protocols/zookeeper/wire.ts';

const [server = '', path = ''] = process.argv.slice(2);
const finish = (result: number | string): void => void process.stdout.write(`${result}\n`, () => process.exit());

const session: ZooKeeperSession = new ZooKeeperSession({ servers: [server], path }, 10_000, {
  open: () => session.ask((xid) => pathRequest(xid, 'getChildren', path, false), finish),
  changed: () => undefined,
  lost: finish,
  disconnected: finish,
});
