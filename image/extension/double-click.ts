/** The default of most desktops. */
const doubleClickMs = 500;
const doubleClickPx = 5;

/**
 * Makes a double click on a button in `panel` count once. The second click is dropped wherever it lands, because the first may have put
 * another button or a dialog under the pointer.
 */
export function ignoreDoubleClicks(panel: HTMLElement): void {
  panel.addEventListener('click', (first) => {
    if ((first.target as Element).closest('button') === null) return;
    const listening = new AbortController();
    setTimeout(() => listening.abort(), doubleClickMs);
    const onClick = (next: MouseEvent): void => {
      // A click by keyboard has no position.
      const isSame = next.detail === 0 ? next.target === first.target : Math.hypot(next.x - first.x, next.y - first.y) <= doubleClickPx;
      if (!isSame) return listening.abort();
      next.stopPropagation();
      next.preventDefault();
    };
    window.addEventListener('click', onClick, { capture: true, signal: listening.signal });
  });
}
