/** The ports on which the replicated storage listens. */
export const monitorPort = 3_300;
/** Only root can bind it, so no other account can speak for a keeper. */
export const keeperPort = 789;
/** The range from which the store and the metadata server choose their ports. */
export const daemonPorts = { first: 6_800, last: 6_831 };
