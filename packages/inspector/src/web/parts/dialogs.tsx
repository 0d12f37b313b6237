/** Renders the open modal dialog, if any: help, export, send event or search. */
import { useState } from 'react';
import { ControlDialog } from './control-dialog.tsx';
import { keyTable } from '../keys.ts';
import { sayTime } from '../model/say.ts';
import { session } from '../session.ts';
import { feedUrl } from '../stored.ts';
import { Modal } from './modal.tsx';
import { SearchDialog } from './search-dialog.tsx';

export function Dialogs() {
  switch (session.dialog) {
    case null:
      return null;
    case 'help':
      return <HelpDialog />;
    case 'export':
      return <ExportDialog />;
    case 'control':
      return <ControlDialog />;
    case 'search':
      return <SearchDialog />;
  }
}

function HelpDialog() {
  return (
    <Modal title="Keyboard shortcuts">
      <dl className="keys">
        {keyTable().map(({ keys, shown, does }) => (
          <div key={does}>
            <dt>
              {(shown ?? keys).map((key) => (
                <kbd key={key}>{key}</kbd>
              ))}
            </dt>
            <dd>{does}</dd>
          </div>
        ))}
      </dl>
      <div className="buttons">
        <button type="button" className="button" onClick={() => session.open(null)}>
          Close
        </button>
      </div>
    </Modal>
  );
}

function ExportDialog() {
  const { moment, place } = session;
  const { store } = moment;
  // Selecting an incident zooms to it.
  const range = place.span?.map((atMs) => store.entries.at(store.positionAt(atMs)) ?? moment);
  const [what, setWhat] = useState(range !== undefined ? 'range' : moment.isLive || place.incident !== null ? 'ring' : 'moment');
  const oldest = store.entries.at(store.entries.first) ?? moment;
  const dropped = oldest.seq > 1 ? `, since ${sayTime(oldest.atMs)}. Earlier ones were dropped` : ' and their initial state';
  const choices = [
    ['ring', oldest.seq > 1 ? 'Retained history' : 'Full history', `${store.entries.size.toLocaleString('en')} events${dropped}`],
    ...(place.span === null ? [] : [['range', 'Selected range', `The events from ${place.span.map(sayTime).join(' to ')}`] as const]),
    ['moment', 'This moment', `${sayTime(moment.atMs)}: the state of every actor, without history`],
  ] as const;
  const address = feedUrl('recording');
  address.hash = '';
  address.searchParams.set('download', '');
  if (what === 'moment') address.searchParams.set('at', String(moment.seq));
  if (what === 'range') for (const [index, name] of ['from', 'to'].entries()) address.searchParams.set(name, String(range?.[index]?.seq));
  return (
    <Modal title="Export">
      <p>Saves a recording with secrets redacted. Open it offline with “{session.hello?.command} FILE”.</p>
      <div className="choices">
        {choices.map(([key, title, text]) => (
          <label key={key}>
            <input type="radio" name="what" checked={what === key} onChange={() => setWhat(key)} />
            <span>
              <strong>{title}</strong>
              <br />
              <span className="quiet">{text}</span>
            </span>
          </label>
        ))}
      </div>
      <div className="buttons">
        <button type="button" className="button" onClick={() => session.open(null)}>
          Cancel
        </button>
        <a className="button primary" href={address.href} onClick={() => session.open(null)}>
          Download
        </a>
      </div>
    </Modal>
  );
}
