/* oxlint-disable no-restricted-globals -- only the machine's own calls are passed on */

/** Runs `work` and adds each clock or random function that it calls to `called`. A search sees only one result of such a call. */
export function watchingGlobals<T>(called: Set<string>, work: () => T): T {
  const watch = (name: string, owner: object, key: string): (() => void) => {
    const original = Reflect.get(owner, key) as (...given: unknown[]) => unknown;
    return replace(owner, key, (...given: unknown[]) => (called.add(`${name}.${key}()`), original.apply(owner, given)));
  };
  const watchedDate = new Proxy(Date, {
    construct(target, given, subclass): object {
      if (given.length === 0) called.add('new Date()');
      return Reflect.construct(target, given, subclass) as object;
    },
  });
  const restorers = [
    watch('Math', Math, 'random'),
    watch('Date', Date, 'now'),
    watch('performance', performance, 'now'),
    // Some sandboxes of test runners have no `crypto`.
    ...(typeof crypto === 'undefined' ? [] : ['randomUUID', 'getRandomValues'].map((key) => watch('crypto', crypto, key))),
    replace(Date.prototype, 'constructor', watchedDate),
    replace(globalThis, 'Date', watchedDate),
  ];
  try {
    return work();
  } finally {
    for (const restore of restorers) restore();
  }
}

/** Returns the function that restores the property. */
function replace(owner: object, key: string, value: unknown): () => void {
  const own = Object.getOwnPropertyDescriptor(owner, key);
  Reflect.defineProperty(owner, key, { value, configurable: true, writable: true });
  return () => (own === undefined ? Reflect.deleteProperty(owner, key) : Reflect.defineProperty(owner, key, own));
}
