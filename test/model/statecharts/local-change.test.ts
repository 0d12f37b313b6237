/** The model of the statechart that upgrades a local cluster or changes its settings. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { initialTransition, transition } from 'xstate';
import { errorOf, planSettings, planStopAndStart, planUpgrade, type LocalPlan, type Progress } from '../../../src/domain/changes/local-plan.ts';
import { RegentError } from '../../../src/domain/errors.ts';
import { localChangeMachine, type Survey } from '../../../src/machines/changes/local-change.machine.ts';
import { describeStatechart } from './statechart.ts';

const versions = { from: '1', to: '2' };
const groups = [['daemon'], ['gateway']].map((services) => ({ services, isOutdated: true }));
const settings = (to: Record<string, string>, changesLive: boolean, replacesContainers: boolean) => (resumes: Progress | null) =>
  planSettings({ from: {}, to, changesLive, replacesContainers }, resumes);

/** The plan that each kind of change makes from its record, and whether that record stores the step. */
const changes: Record<string, [(resumes: Progress | null) => LocalPlan, boolean]> = {
  'an upgrade': [(resumes) => planUpgrade(versions, groups, resumes), true],
  'an upgrade that stops the cluster': [(resumes) => planStopAndStart(versions, resumes !== null), true],
  'a setting of the daemon': [settings({ notify: 'file' }, false, false), true],
  'egress and a setting of the daemon': [settings({ notify: 'file' }, true, false), true],
  'egress and a setting of all services and containers': [settings({ 'allow-origin': 'url' }, true, true), true],
  'egress and a rollout': [settings({}, true, true), false],
  'a rollout': [settings({}, false, true), false],
  egress: [settings({}, true, false), false],
};

const failure = (code: string) => new RegentError(`REGENT_${code}`, code);
const codesOf: Record<string, readonly string[]> = {
  replaceContainers: ['ROLLED_BACK', 'NO_DAEMON', 'USAGE', 'TIMEOUT'],
  stopCluster: ['KEYS_NOT_SAVED', 'BUSY', 'MACHINE'],
};
const failuresOf = (slot: string) => (codesOf[slot] ?? ['NOT_WHOLE', 'BUSY']).map(failure);
const answersOf = (slot: string) => (['findWork', 'saveVariables'].includes(slot) ? [{ hasWork: false }, { hasWork: true }] : [undefined]);
const slots = Object.keys(localChangeMachine.implementations.actors);
const resumptions = [null, ...(['services', 'containers', 'commit', 'rollback'] as const).map((step) => ({ step, failure: 'earlier' }))];

describeStatechart(localChangeMachine, {
  inputs: Object.values(changes).flatMap(([plan, storesStep]) => (storesStep ? resumptions.map(plan) : plan(null))),
  events: () => [],
  answers: Object.fromEntries(slots.map((slot) => [slot, () => answersOf(slot)])),
  failures: Object.fromEntries(slots.map((slot) => [slot, () => failuresOf(slot)])),
  shape: ({ failure: _, problem, ...rest }) => [rest, problem === null],
  rests: [],
  ends: ['applied', 'rolledBack', 'rollbackFailed', 'refused', 'unfinished'],
  // The command prints the error that the context holds.
  tells: ({ to }) => to.context.problem !== null || to.context.failure !== null,
  laws: {
    'begins each phase only once it is recorded': () => ({ started, answered }) => {
      for (const { id } of started)
        if (['replaceContainers', 'suspendService', 'commit'].includes(id)) assert.equal(answered?.id, 'record', `${id} is not recorded`);
    },
    'stops the cluster only after a save that no new work could follow, and a check of the room': () => {
      let succeeded: string[] = [];
      return ({ move, answered, started }) => {
        const isClear = move?.kind === 'answer' && (move.output as Survey | undefined)?.hasWork !== true;
        if (answered !== null) succeeded = isClear ? [...succeeded, answered.id] : [];
        if (started.some(({ id }) => id === 'stopCluster')) assert.deepEqual(succeeded.slice(-3), ['suspendService', 'saveVariables', 'checkRoom']);
      };
    },
    'waits for work only while the cluster serves, and never gives that wait up by itself': () => {
      let isSuspended = false;
      return ({ move, answered, started, stopped }) => {
        if (answered?.id === 'resumeService' && move?.kind === 'answer') isSuspended = false;
        isSuspended ||= started.some(({ id }) => id === 'suspendService');
        if (started.some(({ id }) => id === 'evacuate')) assert.ok(!isSuspended);
        if (answered === null) assert.ok(!stopped.some(({ id }) => ['evacuate', 'replaceContainers', 'restoreContainers'].includes(id)));
      };
    },
    'never rolls back what it has begun to commit': () => ({ from, to }) => {
      if (from.matches('committing')) assert.ok(!to.matches('rollingBack'));
    },
  },
});

type Version = 'from' | 'to' | 'mixed';
/** What each part of the cluster has. A service gets what its files say when it restarts. `saved` is what the next start gets. */
type Parts = Partial<Record<'live' | 'files' | 'daemon' | 'gateway' | 'containers' | 'saved', Version>>;
interface World {
  readonly parts: Parts;
  readonly record: Progress | null;
  /** Whether the gateway or a daemon is stopped. */
  readonly isSuspended: boolean;
}

function partsOf({ stopsCluster, changesLive, restarts, replacesContainers }: LocalPlan): Parts {
  const services = restarts.length > 0 ? ['files', ...restarts.flat()] : [];
  const names = [...(changesLive ? ['live'] : []), ...services, ...(replacesContainers ? ['containers'] : [])];
  return Object.fromEntries([...names, ...(stopsCluster ? ['daemon'] : []), 'saved'].map((name) => [name, 'from']));
}

/** The world after a step has succeeded. */
function effectOf(plan: LocalPlan, { parts, record, isSuspended }: World, slot: string, input: Progress & { side: Version; group: string[] }): World {
  const changed: Parts | undefined = {
    setLive: { live: input.side },
    configure: { files: input.side },
    restartGroup: Object.fromEntries((input.group ?? []).map((service) => [service, parts.files])),
    replaceContainers: { containers: 'to' as const },
    restoreContainers: { containers: 'from' as const },
    stopCluster: { daemon: parts.daemon === 'to' ? ('to' as const) : ('mixed' as const) },
    commit: { saved: 'to' as const, ...(plan.stopsCluster && { daemon: 'to' as const }) },
  }[slot];
  return {
    parts: { ...parts, ...changed },
    record: slot === 'record' ? input : slot === 'clearRecord' ? null : record,
    isSuspended: { suspendService: true, resumeService: false, commit: false }[slot] ?? isSuspended,
  };
}

/** A step that is interrupted or fails may have done nothing, a part of its work, or all of it. */
function partialEffects(before: World, after: World, code?: string): readonly World[] {
  if (code === 'REGENT_ROLLED_BACK') return [{ ...before, parts: { ...before.parts, containers: 'from' } }];
  if (['REGENT_BUSY', 'REGENT_KEYS_NOT_SAVED', 'REGENT_USAGE'].includes(code ?? '')) return [before];
  const half = Object.entries(after.parts).map(([name, version]) => [name, version === before.parts[name as keyof Parts] ? version : 'mixed']);
  return [before, after, { ...before, parts: Object.fromEntries(half) }];
}

/** Runs one command in every way. `isReliable` leaves out failures and interruptions. */
function runCommand(plan: LocalPlan, start: World, isReliable: boolean) {
  const interrupted: World[] = [];
  const ended: { world: World; outcome: string; message: string }[] = [];
  const seen = new Set<string>();
  const visit = (snapshot: ReturnType<typeof initialTransition<typeof localChangeMachine>>[0], world: World): void => {
    const { queue, outcome, problem, hasTouchedServices } = snapshot.context;
    const key = JSON.stringify([snapshot.value, queue, outcome, problem === null, hasTouchedServices, world]);
    if (seen.has(key)) return;
    seen.add(key);
    if (snapshot.output !== undefined) {
      const error = errorOf(plan, snapshot.output) as RegentError | null;
      return void ended.push({ world, outcome, message: error === null ? 'Applied.' : `${error.message} ${error.next}` });
    }
    const [slot, child] = Object.entries(snapshot.children)[0] ?? assert.fail('no step runs');
    const next = (event: object) => transition(localChangeMachine, snapshot, event as never)[0];
    const done = effectOf(plan, world, slot, child?.getSnapshot().input);
    for (const output of answersOf(slot)) visit(next({ type: `xstate.done.actor.${slot}`, actorId: slot, output }), done);
    if (isReliable) return;
    interrupted.push(...partialEffects(world, done));
    for (const error of failuresOf(slot))
      for (const after of partialEffects(world, done, error.code)) visit(next({ type: `xstate.error.actor.${slot}`, actorId: slot, error }), after);
  };
  visit(initialTransition(localChangeMachine, plan)[0], start);
  return { interrupted, ended };
}

const claimOf = (message: string): Version | null =>
  message === 'Applied.' ? 'to' : /has its previous settings|was rolled back to/.test(message) ? 'from' : null;

const isSmall = process.env['REGENT_TEST_SMALL_MODELS'] === '1';

for (const [title, [planOf, storesStep]] of Object.entries(changes).filter(([each]) => !isSmall || each === 'egress and a rollout'))
  test(`${title}: whichever steps fail or are interrupted, the cluster ends with all old or all new, and the last message says which`, () => {
    const worlds = new Map<string, World>();
    const add = (world: World): unknown => worlds.set(JSON.stringify(world), world);
    add({ parts: partsOf(planOf(null)), record: null, isSuspended: false });
    const outcomes = new Set<string>();
    for (const [key, start] of worlds) {
      const plan = planOf(storesStep ? start.record : null);
      assert.notEqual(claimOf(runCommand(plan, start, true).ended[0]?.message ?? ''), null, `a repeated command does not finish ${key}`);
      const { interrupted, ended } = runCommand(plan, start, false);
      for (const { world, outcome, message } of ended) {
        outcomes.add(outcome);
        const [claim, where] = [claimOf(message), `from ${key}: "${message}" with ${JSON.stringify(world)}`];
        if (outcome !== 'unfinished') assert.ok(!world.isSuspended, where);
        if (claim !== null) assert.deepEqual([new Set(Object.values(world.parts)), world.record], [new Set([claim]), null], where);
        else if (outcome === 'refused') assert.deepEqual(world.parts, start.parts, where);
        else assert.match(message, /is unfinished|some of the new ones may remain/, where);
      }
      // Without a record, or once the settings of a rollout are saved, a further command is another change.
      const open = [...interrupted, ...ended.filter(({ outcome }) => outcome === 'unfinished').map(({ world }) => world)];
      for (const world of open) assert.ok(!world.isSuspended || world.record !== null, 'nothing would resume the service');
      for (const world of open) if (world.record !== null && (storesStep || world.parts.saved === 'from')) add(world);
    }
    assert.ok(outcomes.has('applied') && outcomes.has('unfinished') && (outcomes.has('rolledBack') || !storesStep || planOf(null).stopsCluster));
  });
