/** The controls of a demo: simulation speed and fault injection. */
import { memo, useState } from 'react';
import type { DemoFacts, DemoFault } from '../../feed-format.ts';
import { setSpeed, strike } from '../demo.ts';
import { displayHooks } from '../model/display-hooks.ts';
import { sayDuration } from '../model/say.ts';
import { decisionsUntil } from '../model/story-lines.ts';
import { useSession } from '../session.ts';
import { CopyAsTest } from './copy-as-test.tsx';

const sayFault = (name: string): string => name.charAt(0).toUpperCase() + name.slice(1).replaceAll('-', ' ');
const saySpeed = (speed: number): string => (speed === 0 ? 'Stop clock' : `${speed} ×`);

/** Active faults, with the time that is left of each. */
function Running() {
  const { moment, store } = useSession();
  const running = decisionsUntil(moment, 12).flatMap((line) => {
    const leftMs = 'forMs' in line && line.forMs !== undefined ? line.atMs + line.forMs - moment.atMs : 0;
    return leftMs > 0 ? [{ line, leftMs }] : [];
  });
  return running.length === 0 ? null : (
    <ul className="running" aria-label="Faults that last">
      {running.map(({ line, leftMs }) => (
        <li key={line.seq} className="pill bad">
          {displayHooks.shorten(store, displayHooks.saySentence(store, line)).replace(/^fault: /, '')}: {sayDuration(leftMs)} left
        </li>
      ))}
    </ul>
  );
}

const menuId = 'fault-menu';

/** All faults under their headings, above the view. Choosing one closes it. */
function Menu({ groups }: { readonly groups: ReadonlyMap<string | undefined, readonly DemoFault[]> }) {
  return (
    <div id={menuId} popover="auto" className="fault-menu">
      <p>
        Choose what happens
        <button type="button" className="button" popoverTarget={menuId} popoverTargetAction="hide">
          Close
        </button>
      </p>
      <div>
        {[...groups].map(([group, faults]) => (
          <div key={group} role="group" aria-label={group}>
            <h2>{group}</h2>
            {faults.map(({ name, help }) => (
              <button key={name} type="button" title={name} popoverTarget={menuId} onClick={() => strike(name)}>
                {help}
              </button>
            ))}
          </div>
        ))}
      </div>
    </div>
  );
}

export const DemoBar = memo(function DemoBar({ demo }: { readonly demo: DemoFacts }) {
  const [all, setAll] = useState(false);
  const { title, faults, speeds, speed } = demo;
  const groups = Map.groupBy(faults, ({ group }) => group);
  const shown = faults.filter(({ isFirst, group }) => isFirst === true || (all && group === undefined));
  const isGrouped = !groups.has(undefined);
  return (
    <section className="demo" aria-label="Demo">
      {speeds.length > 0 && (
        <div className="buttons" role="group" aria-label="Simulation speed">
          {speeds.map((value) => (
            <button key={value} type="button" className="button" aria-pressed={value === speed} onClick={() => setSpeed(value)}>
              {saySpeed(value)}
            </button>
          ))}
        </div>
      )}
      {demo.hasTest === true && <CopyAsTest />}
      <Running />
      <div className="buttons faults" role="group" aria-label={title}>
        {shown.map(({ name, label, help, isDisabled }) => (
          <button key={name} type="button" className="button" disabled={isDisabled} title={help} onClick={() => strike(name)}>
            {label ?? sayFault(name)}
          </button>
        ))}
        <button
          type="button"
          className="button plain"
          {...(isGrouped ? { popoverTarget: menuId } : { 'aria-expanded': all, onClick: () => setAll(!all) })}
        >
          {all ? `Fewer ${title.toLowerCase()}` : `All ${faults.length} ${title.toLowerCase()}`}
        </button>
      </div>
      {isGrouped && <Menu groups={groups} />}
    </section>
  );
});
