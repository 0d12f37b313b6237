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
  const { moment } = session;
  const [what, setWhat] = useState<'moment' | 'ring'>(moment.isLive ? 'ring' : 'moment');
  const address = feedUrl('recording');
  address.hash = '';
  address.searchParams.set('download', '');
  if (what === 'moment') address.searchParams.set('at', String(moment.seq));
  return (
    <Modal title="Export">
      <p>Saves a recording with secrets redacted. Open it offline with “{session.hello?.command} FILE”.</p>
      <div className="choices">
        <label>
          <input type="radio" name="what" checked={what === 'ring'} onChange={() => setWhat('ring')} />
          <span>
            <strong>Full history</strong>
            <br />
            <span className="quiet">{moment.store.entries.size.toLocaleString('en')} events and their initial state</span>
          </span>
        </label>
        <label>
          <input type="radio" name="what" checked={what === 'moment'} onChange={() => setWhat('moment')} />
          <span>
            <strong>This moment</strong>
            <br />
            <span className="quiet">{sayTime(moment.atMs)}: the state of every actor, without history</span>
          </span>
        </label>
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
