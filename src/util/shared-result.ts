/** Bounds the cost of frequent requests: callers share a running computation, and its outcome for `maxAgeMs` after it has settled. */
export function sharedResult<T>(compute: () => Promise<T>, maxAgeMs: number): () => Promise<T> {
  let result: Promise<T> | undefined;
  let expiresMs = 0;
  return () => {
    if (result === undefined || performance.now() >= expiresMs) {
      expiresMs = Number.POSITIVE_INFINITY;
      result = compute().finally(() => (expiresMs = performance.now() + maxAgeMs));
    }
    return result;
  };
}
