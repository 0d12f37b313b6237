import { ZooKeeperSession, type ZooKeeperLocation } from '../clients/zookeeper.ts';
import { RegentError } from '../../domain/errors.ts';
import { createRequest, errors, restrictRequest } from '../../protocols/zookeeper/wire.ts';

const sessionMs = 10_000;

/**
 * Creates the top-level node `place.path`, and closes the ensemble to clients without `place.credentials`. Mesos supports only digest
 * authentication, which ZooKeeper enforces through ACLs. Rejects with `REGENT_ZOOKEEPER`.
 */
export function restrictEnsemble(place: Required<ZooKeeperLocation>): Promise<void> {
  const requests = [
    (xid: number): Buffer => createRequest(xid, place.path, '', 'persistent', true),
    ...['/', '/zookeeper', '/zookeeper/quota', place.path].map((path) => (xid: number) => restrictRequest(xid, path)),
  ];
  return new Promise((resolve, reject) => {
    const fail = (why: string): void => {
      session.abandon();
      reject(new RegentError('REGENT_ZOOKEEPER', `cannot set ZooKeeper's ACLs: ${why}`));
    };
    const sendNext = (): void => {
      const request = requests.shift();
      if (request === undefined) return resolve(session.close());
      session.ask(request, (error) => (error === 0 || error === errors.nodeExists ? sendNext() : fail(`error ${error}`)));
    };
    const session = new ZooKeeperSession(place, sessionMs, { open: sendNext, changed: () => undefined, lost: fail, disconnected: fail });
  });
}
