/**
 * The infrastructure that simulated clusters share: clock, random generator, network, Mesos, containers and their etcd. Callbacks about a
 * container are dispatched to the cluster that owns it.
 */
import { SimContainers, type ContainerRules } from './containers.ts';
import { SimEtcd, type EtcdRules } from './etcd.ts';
import { SimMesos, type MesosRules } from './mesos.ts';
import { Network } from './network.ts';
import { Random } from './random.ts';
import { clusterOf } from './place-names.ts';
import { VirtualClock } from './virtual-clock.ts';

export interface ClusterRules extends EtcdRules, ContainerRules, MesosRules {
  /** Called when a container's etcd exits unexpectedly. */
  readonly etcdDied: (taskId: string, why: string) => void;
}

export class SimInfrastructure {
  readonly clock = new VirtualClock();
  readonly random: Random;
  readonly network: Network;
  readonly etcd: SimEtcd;
  readonly containers: SimContainers;
  readonly mesos: SimMesos;
  readonly #clusters = new Map<string, ClusterRules>();

  constructor(seed: number, agents: number) {
    this.random = new Random(seed);
    this.network = new Network(this.clock, this.random);
    const of = (name: string): ClusterRules | undefined => this.#clusters.get(clusterOf(name));
    this.etcd = new SimEtcd(this.clock, this.random, this.network, {
      bootstrapping: (initialMember, keys) => of(initialMember)?.bootstrapping(initialMember, keys),
      rebuilding: (survivor, rebuilding) => of(survivor)?.rebuilding(survivor, rebuilding),
      restored: (member, keys) => of(member)?.restored(member, keys),
      beforeChange: (asked, ...rest) => of(asked)?.beforeChange(asked, ...rest),
      memberStarted: (memberId, taskId) => of(taskId)?.memberStarted(memberId, taskId),
    });
    this.containers = new SimContainers(this.clock, this.random, this.network, this.etcd, {
      jupyterStarted: (container) => of(container.taskId)?.jupyterStarted(container),
      strayEnded: (container) => of(container.taskId)?.strayEnded(container),
      hostsWritten: (container) => of(container.taskId)?.hostsWritten(container),
      snapshotSaved: (container, ...rest) => of(container.taskId)?.snapshotSaved?.(container, ...rest),
      rosterReceived: (container) => of(container.taskId)?.rosterReceived?.(container),
      kernelsSaved: (container) => of(container.taskId)?.kernelsSaved?.(container),
    });
    this.containers.onEtcdDeath = (taskId, why) => of(taskId)?.etcdDied(taskId, why);
    this.mesos = new SimMesos(this.clock, this.random, this.network, this.containers, {
      launching: (taskId, tasks) => of(taskId)?.launching(taskId, tasks),
    });
    for (let k = 1; k <= agents; k += 1) this.#addAgent(`agent${k}`);
  }

  #addAgent(agentId: string): void {
    this.mesos.addAgent(agentId, 4_000, 4_096_000);
    this.containers.share.addAgent(agentId);
  }

  /** Registers the callbacks of the cluster with this name. */
  add(name: string, rules: ClusterRules): void {
    this.#clusters.set(name, rules);
  }
}
