/** The named scenarios of the routing lab. Tests assert what each one shows. */
import { beat, deliver, deliverAll, dropAll, happens, type Scenario, type Wanted } from '../engine/scenario.ts';
import { everyNode } from '../engine/world.ts';
import { routeLab, store } from './lab.ts';

const leads = (container: string, ...daemons: readonly string[]): readonly Wanted[] =>
  daemons.map((daemon) => happens(daemon, { type: 'leader.changed', leader: container }));
const timePasses = happens(everyNode, { type: 'time.passes' });
const done = (daemon: string): Wanted => happens(daemon, { type: 'jupyter.done' });
const becomesActive = (daemon: string): readonly Wanted[] => [deliver('takeCharge', daemon, store), deliver('charged', store, daemon)];
const writes = (daemon: string): readonly Wanted[] => [deliver('replace', daemon, store), deliver('done', store, daemon)];
/** One round trip between the gateway and the infra etcd. */
const roundTrip: readonly Wanted[] = [deliver('question', 'gateway', store), deliver('answer', store, 'gateway')];
/** The gateway's startup: it takes a lease, reports, reads the route, and reports the open route. */
const opens: readonly Wanted[] = [happens('gateway', { type: 'wake' }), ...roundTrip, ...roundTrip, ...roundTrip, ...roundTrip];
const watchEvent: Wanted = deliver('news', store, 'gateway');

const move: Scenario<null> = {
  name: 'move',
  about: 'The etcd leadership moves from a to b, and Jupyter follows: close the route, disconnect, stop, start, open.',
  lab: routeLab({ daemons: 1 }),
  beginning: 'Epoch 1 routes to a. The gateway has just started and forwards nothing.',
  beats: [
    beat('The daemon becomes active. The gateway takes a lease, reports, reads the route, and opens.', becomesActive('daemon'), opens),
    beat('b leads: the daemon closes the route under epoch 2.', leads('b', 'daemon'), writes('daemon')),
    beat('It waits: the gateway was reported open under epoch 1.', deliver('awaitGateways', 'daemon', store)),
    beat(
      'The gateway sees epoch 2, disconnects, and reports it. The daemon proceeds.',
      watchEvent,
      roundTrip,
      deliver('done', store, 'daemon'),
    ),
    beat('Jupyter is stopped on a, then started on b.', done('daemon'), done('daemon')),
    beat('Epoch 3 routes to b, and the gateway opens.', writes('daemon'), watchEvent, roundTrip),
  ],
};

const silentGateway: Scenario<null> = {
  name: 'silent-gateway',
  about: 'A partitioned gateway disconnects by itself, before the daemon stops waiting for it.',
  lab: routeLab({ daemons: 1 }),
  beginning: 'Epoch 1 routes to a.',
  beats: [
    beat('The gateway opens.', becomesActive('daemon'), opens),
    beat(
      'It is partitioned. b leads, and the daemon closes the route, which the gateway cannot see.',
      leads('b', 'daemon'),
      writes('daemon'),
      dropAll({ to: 'gateway' }),
    ),
    beat('The daemon waits.', deliver('awaitGateways', 'daemon', store)),
    beat('Time passes: the gateway stops forwarding shortly before its lease expires.', timePasses),
    beat('Time passes: the lease expires, and the daemon proceeds.', timePasses, deliver('done', store, 'daemon')),
  ],
};

const takeover: Scenario<null> = {
  name: 'takeover',
  about: 'A daemon crashes between closing and opening; its successor resumes from the stored epoch.',
  lab: routeLab(),
  beginning: 'Epoch 1 routes to a. Two daemons compete for the lease.',
  beats: [
    beat('Daemon 1 is active, daemon 2 is on standby.', becomesActive('daemon 1'), deliver('takeCharge', 'daemon 2', store)),
    beat(
      'b leads: daemon 1 closes the route, and crashes before the write is acknowledged.',
      leads('b', 'daemon 1'),
      deliver('replace', 'daemon 1', store),
      happens('daemon 1', { type: 'crash' }),
    ),
    beat(
      'Its lease expires. Daemon 2 reads the closed epoch 2, which names the Jupyter that may still run.',
      happens(store, { type: 'charge.ends' }),
      deliver('charged', store, 'daemon 2'),
    ),
    beat(
      'It waits for the gateways, stops that Jupyter, starts one on b, and opens the route.',
      leads('b', 'daemon 2'),
      deliver('awaitGateways', 'daemon 2', store),
      deliver('done', store, 'daemon 2'),
      done('daemon 2'),
      done('daemon 2'),
      writes('daemon 2'),
    ),
  ],
};

const lateWrite: Scenario<null> = {
  name: 'late-write',
  about: 'A write that timed out arrives late and has no effect.',
  lab: routeLab({ daemons: 1 }),
  beginning: 'Epoch 1 routes to a.',
  beats: [
    beat(
      'b leads, and the daemon closes the route. The write to the infra etcd times out.',
      becomesActive('daemon'),
      leads('b', 'daemon'),
      happens('daemon', { type: 'deadline' }),
    ),
    beat(
      'a leads again. The daemon reads epoch 1 and keeps the route to a.',
      leads('a', 'daemon'),
      happens('daemon', { type: 'deadline' }),
      deliver('readExposure', 'daemon', store),
      deliverAll({ type: 'done', to: 'daemon' }),
    ),
    beat('The old write arrives and is refused, because the read also rewrote epoch 1.', deliver('replace', 'daemon', store)),
  ],
};

export const routeScenarios: readonly Scenario<null>[] = [move, silentGateway, takeover, lateWrite];
