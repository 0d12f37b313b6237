/** The dialog for sending an event: the user picks one that the server allows, then confirms the server's prompt. */
import { useState } from 'react';
import { asked, askToSend, confirm } from '../control.ts';
import { displayHooks } from '../model/display-hooks.ts';
import { session } from '../session.ts';
import { Modal } from './modal.tsx';

export function ControlDialog() {
  const [chosen, setChosen] = useState('');
  if (asked === null) return null;
  const { actor, events, confirm: question, outcome } = asked;
  const { store } = session;
  const name = displayHooks.sayActor(store, store.tracks.get(actor)?.name ?? actor, store.last);
  return (
    <Modal title={`Send an event to ${name}`}>
      {outcome !== null && <p role="status">{outcome}</p>}
      {outcome === null && question !== null && (
        <p role="alert">{displayHooks.saySentence(store, { seq: store.seq, sentence: question.sentence })}</p>
      )}
      {outcome === null &&
        question === null &&
        (events === null ? (
          <p>Loading events …</p>
        ) : events.length === 0 ? (
          <p>The current state accepts no events.</p>
        ) : (
          <div className="choices" role="radiogroup" aria-label="Events">
            {events.map((type) => (
              <label key={type}>
                <input type="radio" name="event" checked={chosen === type} onChange={() => setChosen(type)} />
                <code>{type}</code>
              </label>
            ))}
          </div>
        ))}
      <div className="buttons">
        <button type="button" className="button" onClick={() => session.open(null)}>
          {outcome === null ? 'Cancel' : 'Close'}
        </button>
        {outcome === null && question === null && (
          <button type="button" className="button primary" disabled={chosen === ''} onClick={() => askToSend(actor, { type: chosen })}>
            Continue
          </button>
        )}
        {outcome === null && question !== null && (
          <button type="button" className="button primary" onClick={() => confirm(question.confirmation)}>
            Send
          </button>
        )}
      </div>
    </Modal>
  );
}
