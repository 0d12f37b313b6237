/** Why a deploy must wait. The wait does not time out while `backlog`, a count of the remaining work, takes new values. */
export type Obstacle = string | Detailed;

interface Detailed {
  readonly message: string;
  readonly backlog?: number;
}

export const detailsOf = (obstacle: Obstacle): Detailed => (typeof obstacle === 'string' ? { message: obstacle } : obstacle);

/** Names the part or host that reported it. */
export function reportedBy(source: string, obstacle: Obstacle): Obstacle {
  return { ...detailsOf(obstacle), message: `${source}: ${detailsOf(obstacle).message}` };
}
