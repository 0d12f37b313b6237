/** Fences the statecharts' ports. */
import { deposedError, fence } from '../domain/fence.ts';
import { unfencedEtcdMethods } from '../ports/etcd-cluster.ts';
import type { MesosScheduler } from '../ports/mesos.ts';
import { unfencedShellMethods } from '../ports/node-shell.ts';
import type { Ports } from '../ports/ports.ts';

/** Wraps the ports so that effects reject with `REGENT_DEPOSED` if the daemon lease may have expired. Reads are not fenced. */
export function fenced({ store, scheduler, etcd, shell }: Ports): Ports {
  const subscribe: MesosScheduler['subscribe'] = (options, onEvent) => {
    // A new subscription makes Mesos close the framework's previous one, so a deposed daemon would disconnect the active one.
    if (!store.holdsLease()) {
      onEvent({ type: 'mesos.disconnected', why: deposedError().message });
      return { send: () => undefined, close: () => undefined };
    }
    const subscription = scheduler.subscribe(options, onEvent);
    return {
      ...subscription,
      send: (command) => {
        if (store.holdsLease()) subscription.send(command);
        else onEvent({ type: 'mesos.callFailed', call: command.type, why: deposedError().message });
      },
    };
  };
  return {
    store,
    scheduler: { ...fence(scheduler, store, ['subscribe', 'close']), subscribe },
    etcd: fence(etcd, store, unfencedEtcdMethods),
    shell: fence(shell, store, unfencedShellMethods),
  };
}
