/** Labels of the rollout's states. */
import type { StateMeta } from '../words.ts';

const busy = (name: string, waitsFor: string, operator = 'To roll back, run `./regent apply --abort`.'): StateMeta => ({
  name,
  tone: 'busy',
  waitsFor,
  operator,
});

export const rolloutWords = {
  idle: { name: 'no rollout', tone: 'good' },
  saving: busy('saving', 'the infra etcd to store the rollout', 'Check `./regent logs infra-etcd`.'),
  waiting: busy('waiting for members', 'every container to be an etcd voter before the rollout continues'),
  blocked: busy('blocked', 'a new container to be placed or to serve Jupyter', 'If this lasts, the rollout is rolled back.'),
  checking: busy('checking', 'a new container to pass its health check'),
  replacingFollower: busy('replacing a follower', 'the rollout to stop a follower'),
  replacingLeader: busy('replacing the leader', 'an updated container to take over as leader'),
} satisfies Readonly<Record<string, StateMeta>>;
