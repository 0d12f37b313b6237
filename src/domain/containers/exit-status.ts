/** The meaning of a container's exit status: 70 and 71 come from the node image's `/usr/lib/regent/init`, and 137 from SIGKILL. */
const exitReasons: Readonly<Record<string, string>> = {
  70: 'its etcd exited',
  71: 'its supervisor exited',
  137: 'it was killed',
};

/** Collapses a Mesos status message to one line without memory statistics, and adds the meaning of a known exit status. */
export function explainExitStatus(message: string): string {
  const line = message
    .replace(/:?\s*MEMORY STATISTICS.*/s, '')
    .trim()
    .replaceAll(/\s+/g, ' ');
  return line.replace(/\bexited with status (\d+)/, (match, status: string) =>
    exitReasons[status] === undefined ? match : `${match}, because ${exitReasons[status]}`,
  );
}
