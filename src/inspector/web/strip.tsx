import type { CSSProperties } from 'react';
import { sayDuration } from '#inspector/web/model/say.ts';
import type { Passage } from './life-cycle.ts';

const fadeMs = 10_000;

interface StripProps {
  readonly stages: readonly string[];
  /** Those that have begun, oldest first. */
  readonly passages: readonly (Passage & { readonly cause?: string })[];
  readonly current: string | undefined;
  /** The time by which passed stages fade. Without it they stay, and show how long they lasted. */
  readonly fadeAtMs?: number;
  /** The start of an incident. A stage that began earlier shows no duration. */
  readonly sinceMs?: number;
}

/** A life cycle's stages in their order. The current one is lit, and those that were passed are tinted. */
export function Strip({ stages, passages, current, fadeAtMs, sinceMs = Infinity }: StripProps) {
  const isStopped = passages.some(({ stage, cause = 'failure' }) => stage === 'Lost' && cause !== 'failure');
  return (
    <ol className="strip" aria-label="Life cycle">
      {stages.map((stage) => {
        const { atMs = 0, endMs = null } = passages.findLast((passage) => passage.stage === stage) ?? {};
        const label = stage === 'Lost' && isStopped ? 'Stopped' : stage;
        const trail = endMs === null || stage === current ? 0 : Math.max(0, 1 - Math.max(0, (fadeAtMs ?? endMs) - endMs) / fadeMs);
        return (
          <li
            key={stage}
            data-stage={label}
            className={trail > 0 ? 'passed' : undefined}
            aria-current={stage === current ? 'step' : undefined}
            style={{ '--trail': `${Math.round(100 * trail)}%` } as CSSProperties}
          >
            <span>{label}</span>
            {trail > 0 && fadeAtMs !== undefined && <span className="unseen">, passed</span>}
            {trail > 0 && fadeAtMs === undefined && <small>{atMs < sinceMs ? 'at first' : sayDuration((endMs ?? atMs) - atMs)}</small>}
          </li>
        );
      })}
    </ol>
  );
}
