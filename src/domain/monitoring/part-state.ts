/** The state of a process that supports the containers. */
export type PartKind = 'master' | 'agent' | 'zookeeper' | 'brick';

export interface PartState {
  /** Name of its service. */
  readonly role: string;
  readonly state: 'leads' | 'stands by' | 'follows' | 'is registered' | 'does not answer' | 'online' | 'offline';
  /** Set for an online brick, which is a child of glusterd and not a service. */
  readonly pid?: number;
}

export function describeOffline({ role }: PartState, bricks: readonly PartState[]): string {
  const online = bricks.filter(({ state }) => state === 'online').length;
  return `shared storage: ${role} is offline (${online} of ${bricks.length} replicas online)`;
}
