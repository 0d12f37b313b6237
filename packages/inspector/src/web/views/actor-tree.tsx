/** The searchable, virtualized tree of machines and root actors at the selected moment. */
import { useMemo, useState } from 'react';
import type { SessionId } from '../../feed-format.ts';
import { conditionOf } from '../model/condition.ts';
import { standAt, standsAlone } from '../model/outcome.ts';
import { displayHooks } from '../model/display-hooks.ts';
import type { Track } from '../model/store.ts';
import { leafPaths } from '../model/values.ts';
import { Mark, type Tone } from '../parts/icons.tsx';
import { useSight } from '../parts/virtual.tsx';
import type { Moment } from '../model/moment.ts';
import { session } from '../session.ts';

const rowHeight = 26;

interface Row {
  readonly track: Track;
  readonly depth: number;
  readonly state: string;
  readonly tone: Tone;
  readonly program: string;
}

export function ActorTree({ moment, current }: { readonly moment: Moment; readonly current: SessionId | null }) {
  const [search, setSearch] = useState('');
  const { store, position } = moment;
  const rows = useMemo(() => {
    const found: Row[] = [];
    const programs = store.programs.at(position) ?? [];
    const wanted = search.trim().toLowerCase();
    const walk = (track: Track, depth: number): void => {
      const state = standAt(store, track.id, position);
      if (state === undefined || (!store.isAlive(track, position) && depth > 0)) return;
      if (
        wanted === ''
          ? standsAlone(track) || track.id === current
          : `${track.name} ${displayHooks.sayActor(store, track.name, position)}`.toLowerCase().includes(wanted)
      ) {
        const leaves = leafPaths(state.snapshot.value);
        const { tone, word } = conditionOf(state, programs);
        found.push({
          track,
          depth: wanted === '' ? depth : 0,
          program: state.programId,
          state: word ?? (leaves.length > 1 ? `${leaves.length} regions` : (leaves[0]?.split('.').at(-1) ?? 'running')),
          tone,
        });
      }
      for (const child of track.children) {
        const inner = store.tracks.get(child);
        if (inner !== undefined) walk(inner, depth + 1);
      }
    };
    for (const root of store.roots) {
      const track = store.tracks.get(root);
      if (track !== undefined) walk(track, 0);
    }
    return found;
    // eslint-disable-next-line react/exhaustive-deps -- `moment` changes whenever the data that the rows show does
  }, [moment, search, current]);
  const currentRow = rows.findIndex(({ track }) => track.id === current);
  const { scroller, sight } = useSight(rows.length, rowHeight, 0, false, currentRow < 0 ? null : currentRow);
  const programs = store.programs.at(position) ?? [];
  const hasMany = programs.length > 1;
  return (
    <div className="tree">
      <input
        className="field search"
        type="search"
        placeholder="Search actors"
        aria-label="Search actors"
        value={search}
        onChange={({ target }) => setSearch(target.value)}
      />
      <div className="tree-rows" ref={scroller}>
        <ul style={{ height: rows.length * rowHeight }}>
          {rows.slice(sight.first, sight.last).map(({ track, depth, state, tone, program }, index) => {
            const label = programs.find(({ id }) => id === program)?.label ?? program;
            const name = displayHooks.sayActor(store, track.name, position);
            return (
              <li key={track.id} style={{ top: (sight.first + index) * rowHeight }}>
                <button
                  type="button"
                  data-actor={track.name}
                  aria-current={track.id === current}
                  onClick={() => session.look(track.id)}
                  style={{ paddingLeft: 8 + depth * 14 }}
                  title={[hasMany ? `${track.name}, of ${label}` : track.name, displayHooks.explain(name) ?? []].flat().join('\n')}
                >
                  <Mark tone={tone} size={9} />
                  <span className="grow">{depth === 0 && hasMany ? `${name} · ${label}` : name}</span>
                  <span className="tree-state">{state}</span>
                </button>
              </li>
            );
          })}
        </ul>
      </div>
    </div>
  );
}
