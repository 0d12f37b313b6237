/**
 * Summarizes DOM and React objects, which must not be copied because they reference the whole page. They are recognized by their
 * properties, because `instanceof` fails for objects of another frame.
 */

type Loose = Readonly<Record<string, unknown>>;

/** Returns a short description of a DOM or React object, and `undefined` for any other object. */
export function summaryOf(value: object): string | Loose | undefined {
  const loose = value as Loose;
  if ('window' in value && 'document' in value && loose['window'] === value) return '[Window]';
  if ('nodeType' in value && 'cloneNode' in value && typeof loose['nodeName'] === 'string') {
    const [nodeName, id] = [loose['nodeName'], loose['id']];
    return `<${nodeName.toLowerCase()}${typeof id === 'string' && id !== '' ? `#${id}` : ''}>`;
  }
  if ('preventDefault' in value && 'stopPropagation' in value && 'target' in value) {
    const { type, target, key, clientX, clientY, detail } = loose;
    return { '@type': 'nativeEvent' in value ? 'React event' : 'DOM event', type, target, key, clientX, clientY, detail };
  }
  if ('$$typeof' in value && 'props' in value) return '[React element]';
  if ('stateNode' in value && 'memoizedProps' in value) return '[React fiber]';
  return undefined;
}
