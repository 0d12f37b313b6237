/** Runs a step under a title that the operator sees. Phases may run concurrently. */
export type Phase = <T>(title: string, work: () => Promise<T>) => Promise<T>;

export const runQuietly: Phase = (_, work) => work();
