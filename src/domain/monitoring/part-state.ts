/** The state of a process that supports the containers. */
export type PartKind = 'master' | 'agent' | 'zookeeper' | 'replica';

export interface PartState {
  /** Name of its service, or of a storage replica. */
  readonly role: string;
  readonly state: 'leads' | 'stands by' | 'follows' | 'is registered' | 'does not answer' | 'online' | 'offline';
  /** Set for an online storage replica: the process of its store. */
  readonly pid?: number;
  readonly isRecovering?: boolean;
}

export function describeOffline({ role }: PartState, replicas: readonly PartState[]): string {
  const online = replicas.filter(({ state }) => state === 'online').length;
  return `shared storage: ${role} is offline (${online} of ${replicas.length} replicas online)`;
}
