/** Changes to a running cluster. */
import type { AppliedSettings, Change, ChangePlan, ContainerSettings, RolloutStatus } from '../../domain/changes/changes.ts';
import { kernelPlacements } from '../../domain/jupyter/kernels.ts';
import { rolloutPhases } from '../../domain/changes/rollout.ts';
import { route } from '../route.ts';
import * as s from '../schema.ts';
import { kernelWaitMs } from './kernel-wait.ts';

interface ChangeRequest extends Change {
  readonly dryRun?: boolean;
  readonly kernelWaitMs?: number;
  readonly etcdQuotaMib?: number;
  readonly expected?: Readonly<Record<string, string>> | undefined;
}

const kernels = s.optional(s.oneOf(...kernelPlacements));
const generation = s.optional(s.integer("Another value replaces every container, which then gets the daemon's current settings"));
const container = { image: s.string(), cpus: s.number(), memMib: s.integer(), generation };

export const appliedSchema = s.object<AppliedSettings>({ ...container, kernels, logLevel: s.string(), egress: s.optional(s.string()) });

export const rolloutSchema = s.object<RolloutStatus>({
  id: s.integer(),
  phase: s.oneOf(...rolloutPhases),
  from: s.object<ContainerSettings>(container),
  to: s.object<ContainerSettings>(container),
  reason: s.string('The cause of the rollback; otherwise empty'),
});

export const applyChange = route({
  id: 'applyChange',
  method: 'POST',
  path: '/v1/apply',
  summary: 'Change settings of the running cluster. Responds once the change is stored; the status reports its rollout',
  request: s.object<ChangeRequest>({
    image: s.optional(s.string('Must be available to every agent')),
    cpus: s.optional(s.number()),
    memMib: s.optional(s.integer()),
    generation,
    logLevel: s.optional(s.string()),
    egress: s.optional(s.string('The egress setting, separated by commas')),
    kernels,
    kernelWaitMs,
    etcdQuotaMib: s.optional(s.integer('Refuse the request if etcd holds more than this')),
    dryRun: s.optional(s.boolean('Only return the plan')),
    expected: s.optional(s.described(s.record(s.string()), "Other settings. The plan warns of those that differ from the daemon's")),
  }),
  response: s.object<ChangePlan>({
    rolloutId: s.nullable(s.integer('null if no container changes')),
    isResumed: s.boolean('The rollout was already in progress'),
    from: appliedSchema,
    to: appliedSchema,
    replace: s.array(s.object({ taskId: s.string(), name: s.nullable(s.string()), isLeader: s.boolean() })),
    warnings: s.array(s.string()),
  }),
});

export const abortRollout = route({
  id: 'abortRollout',
  method: 'POST',
  path: '/v1/rollout/abort',
  summary: 'Roll back the rollout in progress',
  response: s.object({ rolloutId: s.integer() }),
});
