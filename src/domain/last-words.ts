/** The last thing that a service said before it failed to start, as one line for an operator. */

/** What the service's run script says first. */
const beginning = '--- Jupyter starts';
/** A line that says what was wrong; the head of a traceback does not. */
const tellsWhy = /error|exception|denied|cannot|can't|failed|no such|no module|not found|fatal|killed|memory/i;
const longestLine = 300;

/** A service's death as its supervisor wrote it down. */
export interface Death {
  readonly exitCode: number | null;
  readonly signal: number | null;
}

/**
 * The last line since the latest start that tells why; where there is none, how the process ended, or else the last line that there is.
 *
 * @param death of the service's last process; `null` where none ended
 */
export function lastWords(log: string, death: Death | null): string {
  const all = log.split('\n').map((line) => line.trim());
  const lines = all.slice(all.lastIndexOf(beginning) + 1).filter((line) => line !== '');
  const told = lines.findLast((line) => tellsWhy.test(line) && !line.startsWith('Traceback'));
  return (told ?? endOf(death) ?? lines.at(-1) ?? 'its log is empty').slice(0, longestLine);
}

function endOf(death: Death | null): string | null {
  if (death === null) return null;
  if (death.signal === 9) return 'killed by signal 9, possibly out of memory';
  if (death.signal !== null) return `killed by signal ${death.signal}`;
  return death.exitCode === null || death.exitCode === 0 ? null : `exited with status ${death.exitCode}`;
}
