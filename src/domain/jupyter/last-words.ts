/** Summarizes in one line why Jupyter failed to start, from its log and exit status. */

/** The first line that the service's run script logs at each start. */
const startMarker = '--- Jupyter starts';
/** Matches a log line that is likely to state the cause. */
const errorPattern = /error|exception|denied|cannot|can't|failed|no such|no module|not found|fatal|killed|memory/i;
const maxLineLength = 300;

/** How a service's process exited, as recorded by its supervisor. */
export interface Death {
  readonly exitCode: number | null;
  readonly signal: number | null;
}

/**
 * Returns the last error line since the latest start, ignoring traceback headers. Falls back to the exit status, then to the last line.
 *
 * @param exit of the service's last process; `null` if none has exited
 */
export function summarizeFailure(log: string, exit: Death | null): string {
  const all = log.split('\n').map((line) => line.trim());
  const lines = all.slice(all.lastIndexOf(startMarker) + 1).filter((line) => line !== '');
  const errorLine = lines.findLast((line) => errorPattern.test(line) && !line.startsWith('Traceback'));
  return (errorLine ?? describeExit(exit) ?? lines.at(-1) ?? 'its log is empty').slice(0, maxLineLength);
}

function describeExit(exit: Death | null): string | null {
  if (exit === null) return null;
  if (exit.signal === 9) return 'killed by signal 9, possibly out of memory';
  if (exit.signal !== null) return `killed by signal ${exit.signal}`;
  return exit.exitCode === null || exit.exitCode === 0 ? null : `exited with status ${exit.exitCode}`;
}
