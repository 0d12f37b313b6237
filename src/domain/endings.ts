/** How the first program of a container ended, by its exit status: what the node image's own say (`/usr/lib/regent/init`), and signals. */
const endings: Readonly<Record<string, string>> = {
  70: 'its etcd exited',
  71: 'its supervisor exited',
  137: 'it was killed',
};

/** Mesos' message in one line, with what the exit status in it means. */
export function explainEnding(message: string): string {
  const line = message.trim().replaceAll(/\s+/g, ' ');
  return line.replace(/\bexited with status (\d+)/, (words, status: string) =>
    endings[status] === undefined ? words : `${words}, because ${endings[status]}`,
  );
}
