/** The cards of the Cluster view: one for each container, and one for each that was lost a moment ago. */
import type { Moment } from '#inspector/web/model/moment.ts';
import { sayAgo, sayCount, sayDuration, saySince } from '#inspector/web/model/say.ts';
import { nextTimerOf } from '#inspector/web/model/waiting.ts';
import { Book, Crown, Hourglass, Mark } from '#inspector/web/parts/icons.tsx';
import { session } from '#inspector/web/session.ts';
import type { ClusterFacts, ContainerFacts } from '../facts.ts';
import { hasDaemon } from '../health.ts';
import { ChartButton } from './chart-button.tsx';
import { labelled, sayKernels, standingOf } from './containers.ts';
import { Explained } from './explained.tsx';
import { currentStage, stageIn, stages, type ContainerPassage } from './life-cycle.ts';
import { withoutIds } from './names.ts';
import { Strip } from './strip.tsx';

export interface Shown {
  readonly facts: ClusterFacts;
  readonly moment: Moment;
}

interface CardProps extends Shown {
  readonly container: ContainerFacts;
  /** Those of the container's slot. */
  readonly passages: readonly ContainerPassage[];
}

const hostnameOf = (taskId: string, { displayNames }: ClusterFacts): string => displayNames?.[taskId] ?? 'New container';
const plain = (text: string, { facts, moment }: Shown): string => withoutIds(moment.store, moment.position, labelled(text, facts));

export function ContainerCard({ container, passages, facts, moment }: CardProps) {
  const { taskId } = container;
  const { tone: lastTone, word } = standingOf(container);
  // Without a daemon, nothing confirms that the container is still healthy.
  const tone = lastTone === 'good' && !hasDaemon(facts) ? 'idle' : lastTone;
  const leads = facts.leader?.taskId === taskId;
  const own = passages.filter((passage) => passage.taskId === taskId);
  return (
    <article className={`container ${tone}`} data-container={container.slot} data-phase={container.phase}>
      <header>
        <Mark tone={tone} size={14} />
        <h3>
          <button
            type="button"
            onClick={() => container.sessionId !== null && session.look(container.sessionId)}
            title={`Show its statechart (task ${taskId})`}
          >
            {hostnameOf(taskId, facts)}
          </button>
        </h3>
        {leads && (
          <span className="badge" title="Leads etcd">
            <Crown />
            <span>leads</span>
          </span>
        )}
        {container.hostsJupyter && (
          <span className="badge" title="Serves Jupyter">
            <Book />
            <span>Jupyter</span>
          </span>
        )}
      </header>
      <p className="standing">
        <strong className={tone}>{word}</strong> <span className="quiet">{saySince(moment.atMs - container.sinceMs)}</span>
      </p>
      <Strip stages={stages} passages={own} current={own.at(-1)?.stage ?? stageIn(container)} fadeAtMs={moment.atMs} />
      <Wait container={container} moment={moment} subject="Waiting" />
      <dl>
        <div>
          <dt>Address</dt>
          <dd className="mono">{container.address ?? '–'}</dd>
        </div>
        <div>
          <dt>etcd</dt>
          {/* The headline already explains "term" and "quorum", so only a learner needs an explanation here. */}
          <dd>{container.etcd.role === 'learner' ? <Explained text={sayEtcd(container, facts)} /> : sayEtcd(container, facts)}</dd>
        </div>
        {container.kernels !== undefined && (
          <div className="kernels">
            <dt>Kernels</dt>
            <dd title={container.kernels.map(({ id, notebook }) => notebook ?? id).join('\n')}>{sayKernels(container.kernels)}</dd>
          </div>
        )}
        <div className="task">
          <dt>Task</dt>
          <dd className="mono" title={container.containerId ?? undefined}>
            {taskId}
          </dd>
        </div>
        {container.replaces !== null && container.phase !== 'member' && (
          <div>
            <dt>Replaces</dt>
            <dd>{plain(container.replaces, { facts, moment })}</dd>
          </div>
        )}
      </dl>
      {tone === 'bad' && container.why !== '' && <p className="why">{plain(container.why, { facts, moment })}</p>}
      {container.name !== null && container.name !== facts.displayNames?.[taskId] && (
        <p className="why">It becomes {container.name} if it responds again. Otherwise its replacement does.</p>
      )}
      {taskId === facts.names[0] && !leads && facts.leader !== null && (
        <p className="why">Still holds the first hostname, which moves to the leader.</p>
      )}
    </article>
  );
}

/** The predecessor of `container`, on the agent on which it ran. */
export function LostCard({ loss, container, passages, facts, moment }: CardProps & { readonly loss: ContainerPassage }) {
  const own = passages.filter(({ taskId }) => taskId === loss.taskId);
  return (
    <article className="container bad lost" title={`Task ${loss.taskId}`}>
      <header>
        <Mark tone="bad" size={14} />
        <h3>
          <ChartButton passages={own} moment={moment}>
            {hostnameOf(loss.taskId, facts)}
          </ChartButton>
        </h3>
      </header>
      <p className="standing">
        <strong className="bad">{loss.cause === 'failure' ? 'Lost' : 'Stopped'}</strong> {sayAgo(moment.atMs - loss.atMs)}
        <span className="why">{loss.why === '' ? '' : `: ${plain(loss.why, { facts, moment })}`}</span>
      </p>
      <Strip stages={stages} passages={own} current={currentStage(own, moment.position) ?? 'Lost'} fadeAtMs={moment.atMs} />
      {container.agentId === null && <Wait container={container} moment={moment} subject="Its replacement waits" />}
    </article>
  );
}

function Wait({ container, moment, subject }: Pick<CardProps, 'container' | 'moment'> & { readonly subject: string }) {
  const { store, position, atMs } = moment;
  if (container.words?.waitsFor === undefined) return null;
  const actor = store.stateAt(container.sessionId ?? '', position);
  const timer = actor === undefined ? null : nextTimerOf(actor);
  return (
    <p className="waits">
      <Hourglass />
      <span>
        {subject} for {container.words.waitsFor}
        {timer !== null && <span className="quiet"> – {sayDuration(timer.dueMs - atMs)} left</span>}
      </span>
      {timer !== null && (
        <progress max={timer.delayMs} value={Math.max(0, timer.delayMs - (timer.dueMs - atMs))} aria-label="Elapsed part of the timeout" />
      )}
    </p>
  );
}

function sayEtcd({ etcd }: ContainerFacts, { leader }: ClusterFacts): string {
  if (etcd.role === 'none') return 'not a member';
  // `follower` would be misleading while there is no leader, so show `member`.
  const parts: string[] = [etcd.role === 'follower' && leader === null ? 'member' : etcd.role];
  if (etcd.raftTerm !== null) parts.push(`term ${etcd.raftTerm}`);
  if (!etcd.healthy) parts.push('unresponsive');
  else if (etcd.lag !== null) parts.push(etcd.lag === 0 ? 'no lag' : `${sayCount(etcd.lag, 'entry', 'entries')} behind`);
  return parts.join(', ');
}
