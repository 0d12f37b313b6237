import type { ReactNode } from 'react';
import type { Moment } from '#inspector/web/model/moment.ts';
import { session } from '#inspector/web/session.ts';
import type { ContainerPassage } from './life-cycle.ts';

interface Props {
  /** Those of one container. */
  readonly passages: readonly ContainerPassage[];
  readonly moment: Moment;
  readonly children: ReactNode;
}

/** Opens a container's statechart. Its slot's actor runs other containers before and after it, so this may also move in time. */
export function ChartButton({ passages, moment: { store, position }, children }: Props) {
  const open = (): void => {
    const reached = passages.filter((each) => each.position <= position);
    const edge = reached.length === 0 ? passages[0] : reached.findLast(({ stage }) => stage === 'Lost');
    const isCurrent = reached.length > 0 && !['Lost', 'Replacing'].includes(reached.at(-1)?.stage ?? '');
    const seq = isCurrent ? undefined : store.entries.at(Math.max(store.entries.first, (edge?.position ?? position) + 1))?.seq;
    const actor = (isCurrent ? reached.at(-1) : edge)?.actor ?? null;
    session.go({ view: 'chart', actor, state: null, ...(seq !== undefined && { moment: seq }) });
  };
  return (
    <button type="button" onClick={open} title="Show its statechart">
      {children}
    </button>
  );
}
