/** A virtualized list with rows of equal height: only the visible rows are rendered. If it is scrolled to the end, it follows new rows. */
import { useLayoutEffect, useRef, useState, type ReactNode, type RefCallback } from 'react';

export interface Sight {
  readonly first: number;
  readonly last: number;
  /** The horizontal scroll offset and the visible width, in pixels. */
  readonly left: number;
  readonly width: number;
}

const overscanRows = 14;

interface Scrolled {
  readonly scroller: RefCallback<HTMLDivElement>;
  readonly sight: Sight;
}

export function useSight(count: number, rowHeight: number, headHeight: number, sticksToEnd: boolean, shown: number | null): Scrolled {
  // This is state and not a ref, because the element is replaced after the list was empty and the listeners must be attached again.
  const [element, setElement] = useState<HTMLDivElement | null>(null);
  const [view, setView] = useState({ top: 0, left: 0, height: 800, width: 1_000 });
  const isAtEnd = useRef(true);
  const sticks = useRef(sticksToEnd);
  useLayoutEffect(() => {
    if (element === null) return undefined;
    const measure = (): void => {
      const { scrollTop: top, scrollLeft: left, clientHeight: height, clientWidth: width } = element;
      isAtEnd.current = top + height >= element.scrollHeight - rowHeight;
      setView((former) =>
        former.top === top && former.left === left && former.height === height && former.width === width
          ? former
          : { top, left, height, width },
      );
    };
    if (sticksToEnd) element.scrollTo({ top: element.scrollHeight });
    measure();
    const observer = new ResizeObserver(() => {
      // A timeline that grows must not cover the newest rows.
      if (sticks.current && isAtEnd.current) element.scrollTo({ top: element.scrollHeight });
      measure();
    });
    observer.observe(element);
    element.addEventListener('scroll', measure, { passive: true });
    return () => {
      observer.disconnect();
      element.removeEventListener('scroll', measure);
    };
    // eslint-disable-next-line react/exhaustive-deps -- only the initial value of `sticksToEnd` matters here
  }, [element, rowHeight]);
  useLayoutEffect(() => {
    sticks.current = sticksToEnd;
    if (element !== null && sticksToEnd && isAtEnd.current) element.scrollTo({ top: element.scrollHeight });
  }, [element, count, sticksToEnd]);
  useLayoutEffect(() => {
    if (element === null || shown === null) return;
    const top = shown * rowHeight;
    if (top < element.scrollTop + rowHeight || top > element.scrollTop + element.clientHeight - headHeight - 2 * rowHeight) {
      element.scrollTo({ top: Math.max(0, top - element.clientHeight / 2) });
    }
  }, [element, shown, rowHeight, headHeight]);
  const last = Math.min(count, Math.ceil((view.top + view.height) / rowHeight) + overscanRows);
  // After the list shrinks, the scroll offset may be past its end, so `first` is limited by `last`.
  const inSight = Math.ceil(view.height / rowHeight) + 2 * overscanRows;
  const sight: Sight = {
    first: Math.max(0, Math.min(Math.floor(view.top / rowHeight) - overscanRows, last - inSight)),
    last,
    left: view.left,
    width: view.width,
  };
  return { scroller: setElement, sight };
}

export function Empty({ title, children }: { readonly title: string; readonly children: ReactNode }) {
  return (
    <div className="empty">
      <strong>{title}</strong>
      <p>{children}</p>
    </div>
  );
}
