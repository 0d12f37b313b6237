/** Runs the deployment statechart with the real steps. */
import { isDeepStrictEqual } from 'node:util';
import { createActor, fromPromise, toPromise, type PromiseActorLogic } from 'xstate';
import { RegentError } from '../../domain/errors.ts';
import { deploymentMachine, type Course, type Outline, type Position } from '../../machines/changes/deployment.machine.ts';
import { usesGlusterfs } from './from-glusterfs/plan.ts';
import { compareFiles, controlGateways, copyFiles, findUsers, recordMove, shutdownOf, stopCluster } from './from-glusterfs/steps.ts';
import { lockFleet } from './plan/fleet.ts';
import type { Plan } from './plan/plan.ts';
import { awaitOthers, finishPass, restartHost, startPass } from './steps/pass.ts';
import { Session, type Environment } from './steps/session.ts';
import { recordStage, retireDeparted, settle, vacate } from './steps/stage.ts';
import { supply } from './steps/supply.ts';

export interface DeploymentPrompts {
  readonly makePlan: () => Promise<Plan>;
  /** Shows the plan. False leaves the hosts unchanged. */
  readonly approve: (plan: Plan) => Promise<boolean>;
  /** Called when a step that the operator sees begins. */
  readonly onPhase: (title: string) => void;
}

/**
 * @returns `null` if the plan was not approved
 * @throws the error of the step that failed
 */
export async function runDeployment(environment: Environment, { makePlan, approve, onPhase }: DeploymentPrompts): Promise<Session | null> {
  let session!: Session;
  let failure: unknown;
  const step = <Output>(
    work: (position: Position) => Promise<Output>,
    title?: (position: Position) => string,
  ): PromiseActorLogic<Output, Position> =>
    fromPromise(({ input }) => {
      const phase = title?.(input) ?? '';
      if (phase !== '') onPhase(phase);
      return work(input).catch((error: unknown) => Promise.reject((failure ??= error)));
    });
  const removal = ({ stage }: Position): string =>
    session
      .stage(stage)
      .departed.map(({ name }) => `ready to remove ${name}`)
      .join(', ');

  const logic = deploymentMachine.provide({
    actors: {
      makePlan: step(
        async () => courseOf((session = new Session(environment, await makePlan()))),
        () => 'preflight',
      ),
      approvePlan: step(() => approve(session.plan)),
      lockHosts: step(() => lockFleet(session.plan.fleet)),
      uploadToHosts: step(
        () => supply(session),
        () => 'packages and uploads',
      ),
      findUsers: step(() => findUsers(session)),
      resumeService: step(() => controlGateways(session, 'start')),
      awaitWork: step(
        () => shutdownOf(session).awaitWork(),
        () => 'kernels and jobs',
      ),
      suspendService: step(
        () => controlGateways(session, 'stop'),
        () => 'variables and etcd keys',
      ),
      saveState: step(() => shutdownOf(session).saveState()),
      stopCluster: step(
        () => stopCluster(session),
        () => 'stop the cluster',
      ),
      vacateHosts: step(({ stage }) => vacate(session, stage), removal),
      recordStage: step(({ stage }) => recordStage(session, stage)),
      retireHosts: step(() => retireDeparted(session)),
      startPass: step(
        ({ part }) => startPass(session, part),
        ({ part }) => part ?? 'upgrade, host by host',
      ),
      awaitOthers: step(({ part, host }) => awaitOthers(session, part, host)),
      restartHost: step(({ part, host }) => restartHost(session, part, host)),
      finishPass: step(({ part }) => finishPass(session, part)),
      copyFiles: step(
        () => copyFiles(session),
        () => 'copy the files to CephFS',
      ),
      compareFiles: step(
        () => compareFiles(session),
        () => 'compare the copy',
      ),
      recordMove: step(() => recordMove(session)),
      awaitJupyter: step(
        ({ stage }) => settle(session, stage),
        () => 'containers and Jupyter',
      ),
    },
  });
  const actor = createActor(logic).start();
  await toPromise(actor);
  if (actor.getSnapshot().hasTag('failed'))
    throw failure ?? new RegentError('REGENT_TIMEOUT', 'a step of the deployment timed out', { next: 'Repeat the command to resume.' });
  return actor.getSnapshot().hasTag('deployed') ? session : null;
}

function courseOf(session: Session): Course {
  const { move, fleet } = session.plan;
  return { outline: outlineOf(session), stopsCluster: usesGlusterfs(fleet.record), movesFilesAfter: move === null ? null : 'share' };
}

/**
 * The passes of each stage. A new version is applied host by host, unless it also adds hosts or parts that all others must learn of first.
 */
function outlineOf({ plan, record, environment }: Session): Outline {
  const parts = environment.parts.map(({ name }) => name);
  const isUpgrade =
    record.state === 'running' &&
    plan.move === null &&
    !environment.isForced &&
    isDeepStrictEqual(record.settled?.parts, parts) &&
    [record, record.settled].some((each) => each?.deployment.version !== plan.target.deployment.version);
  return plan.stages.map(({ joining, departed }, position) =>
    isUpgrade && position === 0 && joining.length + departed.length === 0 ? [null, ...parts] : parts,
  );
}
