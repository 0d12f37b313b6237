/** Shows where a failover's downtime went, as the daemon measured it. */
import { sayDuration } from '#inspector/web/model/say.ts';
import { session } from '#inspector/web/session.ts';
import { failoverPhases, type Failover, type FailoverPhase } from '../../domain/monitoring/failovers.ts';
import { around } from './open-incident.ts';

const labels: Readonly<Record<FailoverPhase | 'detection', readonly [name: string, meaning: string]>> = {
  detection: ['Detection', 'from the last successful probe; not counted'],
  election: ['Election', 'until the daemon knows the new etcd leader'],
  fencing: ['Fencing', 'until the old Jupyter is certain to have stopped'],
  jupyter: ['Jupyter', 'until the new Jupyter answers'],
  route: ['Route', 'closing and reopening the route'],
};

const sayMs = (ms: number): string => `${ms.toLocaleString('en')} ms`;

function noteOnElection({ kind, isLowerBound, phases }: Failover): string | null {
  if (isLowerBound) return 'until a daemon is active, and knows the leader';
  if (phases?.electionMs !== 0) return null;
  return kind === 'restart' ? 'not needed' : 'over before the downtime began';
}

/**
 * Shows a failover's phases as a waterfall chart.
 * @param atMs the selected time
 */
export function Waterfall({ failover, atMs }: { readonly failover: Failover; readonly atMs: number }) {
  const { phases, detectionMs = null, downtimeMs, isLowerBound, kind, from, to } = failover;
  if (phases === undefined) return null;
  const fromMs = failover.atMs - (detectionMs ?? 0);
  const toMs = failover.atMs + downtimeMs;
  const lengths = [detectionMs ?? 0, ...failoverPhases.map((phase) => phases[`${phase}Ms`])];
  const percent = (ms: number): string => `${(100 * ms) / Math.max(1, toMs - fromMs)}%`;
  const detection = detectionMs === null ? 'unknown' : `${detectionMs === 0 ? '' : '≤ '}${sayMs(detectionMs)}`;
  return (
    <figure className="waterfall">
      <figcaption>
        Downtime of the {kind}: {isLowerBound ? 'at least ' : ''}
        <strong>{sayMs(downtimeMs)}</strong>
        {from.agent !== null && to.agent !== null && from.agent !== to.agent && `. Jupyter moved from ${from.agent} to ${to.agent}.`}
      </figcaption>
      {(['detection', ...failoverPhases] as const).map((phase, index) => {
        const [name, meaning] = labels[phase];
        const offsetMs = lengths.slice(0, index).reduce((sum, ms) => sum + ms, 0);
        const lengthMs = lengths[index] ?? 0;
        return (
          <button
            key={phase}
            type="button"
            className={`phase ${phase}`}
            title={`Zoom to these ${sayDuration(toMs - fromMs)}, and go to the start of this phase`}
            onClick={() => session.seek(fromMs + offsetMs, { span: around(fromMs, toMs) })}
          >
            <span>{name}</span>
            <span className="phase-ms">{phase === 'detection' ? detection : sayMs(lengthMs)}</span>
            <span className="phase-track">
              <span className="phase-bar" style={{ left: percent(offsetMs), width: percent(lengthMs) }} />
              {atMs >= fromMs && atMs <= toMs && <span className="phase-cursor" style={{ left: percent(atMs - fromMs) }} />}
            </span>
            <span className="quiet">{(phase === 'election' ? noteOnElection(failover) : null) ?? meaning}</span>
          </button>
        );
      })}
    </figure>
  );
}
