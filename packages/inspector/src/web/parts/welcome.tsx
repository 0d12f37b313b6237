import { useState } from 'react';
import { recall, remember } from '../memory.ts';

const key = 'inspector-welcomed';

/**
 * A hint for first-time visitors. It uses the space of the banner that marks a past moment, so that the layout does not shift when that
 * banner appears.
 */
export function Welcome() {
  const [isKnown, setIsKnown] = useState(() => recall(key) !== null);
  const close = (): void => {
    remember(key, 'yes');
    setIsKnown(true);
  };
  return isKnown ? null : (
    <aside className="past-banner" aria-label="About this page">
      <span>This view is live. To go back in time, click the timeline or press ←.</span>
      <button type="button" className="button" onClick={close}>
        Got it
      </button>
    </aside>
  );
}
