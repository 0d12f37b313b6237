/** Wraps a daemon's ports so that the invariant checker sees each effect before it is issued. */
import type { Ports } from '../ports/ports.ts';

export interface EffectRules {
  /** Called before each effect, with its description. */
  readonly effect: (what: string) => void;
  /** Called before a task is killed. */
  readonly kill: (taskId: string) => void;
  /** Called when a membership change begins. The returned function is called when it succeeds or fails. */
  readonly memberChange: (what: string) => () => void;
}

/** The store is not wrapped, because it fences its own writes. */
export function watchedPorts({ store, scheduler, etcd, shell }: Ports, { effect, kill, memberChange }: EffectRules): Ports {
  const checked =
    <A extends readonly unknown[], T>(what: string, act: (...args: A) => T) =>
    (...args: A): T => {
      effect(what);
      return act(...args);
    };
  const change = <A extends readonly unknown[], T>(what: string, act: (...args: A) => Promise<T>) =>
    checked(what, async (...args: A): Promise<T> => {
      const onEnd = memberChange(what);
      try {
        return await act(...args);
      } finally {
        onEnd();
      }
    });
  return {
    store,
    scheduler: {
      ...scheduler,
      subscribe: checked('subscribes to Mesos', (options, onEvent) => {
        const subscription = scheduler.subscribe(options, onEvent);
        return {
          ...subscription,
          send: checked('calls Mesos', (command) => {
            if (command.type === 'task.kill') kill(command.taskId);
            subscription.send(command);
          }),
        };
      }),
      launch: checked('launches a task', (offerId, task) => scheduler.launch(offerId, task)),
      kill: checked('kills a task', (taskId, agentId) => {
        kill(taskId);
        return scheduler.kill(taskId, agentId);
      }),
      teardown: checked('tears the framework down', () => scheduler.teardown()),
    },
    etcd: {
      ...etcd,
      addLearner: change('adds a member', (endpoints, peerUrl) => etcd.addLearner(endpoints, peerUrl)),
      promote: change('promotes a member', (endpoints, memberId) => etcd.promote(endpoints, memberId)),
      remove: change('removes a member', (endpoints, memberId) => etcd.remove(endpoints, memberId)),
      moveLeader: checked('moves the leader', (leader, memberId) => etcd.moveLeader(leader, memberId)),
      callElection: checked('calls an election', (voter, deadLeader) => etcd.callElection(voter, deadLeader)),
      grantLease: (endpoints, holder, revision) => {
        // Revoking the lease is not checked, because a standby may do that.
        if (holder !== null) effect('grants the serving lease');
        return etcd.grantLease(endpoints, holder, revision);
      },
    },
    shell: {
      ...shell,
      provision: checked('provisions a container', (node, options, signal) => shell.provision(node, options, signal)),
      writeMarker: checked('marks the share', (node, signal) => shell.writeMarker(node, signal)),
      startEtcd: checked('starts etcd', (node, start, signal) => shell.startEtcd(node, start, signal)),
      rebuildEtcd: checked('rebuilds etcd', (node, leaves, signal) => shell.rebuildEtcd(node, leaves, signal)),
      saveDeadMember: checked('saves a log', (node, taskId, signal) => shell.saveDeadMember(node, taskId, signal)),
      saveSnapshot: checked('takes a snapshot', (node, options, signal) => shell.saveSnapshot(node, options, signal)),
      restoreSnapshot: checked('restores a snapshot', (node, file, signal) => shell.restoreSnapshot(node, file, signal)),
      writeHosts: checked('writes a hosts table', (node, table, signal) => shell.writeHosts(node, table, signal)),
      startJupyter: checked('starts Jupyter', (node, signal, roster) => shell.startJupyter(node, signal, roster)),
      sendRoster: checked('sends a roster', (node, roster, signal) => shell.sendRoster(node, roster, signal)),
      saveKernels: checked('interrupts kernels', (node, deadline, signal) => shell.saveKernels(node, deadline, signal)),
      checkHealth: checked('runs a health check', (node, options, signal) => shell.checkHealth(node, options, signal)),
      stopJupyter: checked('stops Jupyter', (node, signal) => shell.stopJupyter(node, signal)),
    },
  };
}
