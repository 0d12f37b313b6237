/** Parts of the error messages about settings. */

const maxEchoLength = 100;

/** A scheme, or the user of a proxy that is written without one. A port in a list of hosts is no password. */
const beforeCredentials = /^(\w+:){1,2}\/\/|^(sftp|s3|rest):|^[^\s:/,[]+:(?!\d+[\s,=])/i;

/** A value without the user and password of its URL, if it is one. */
export function withoutCredentials(text: string): string {
  const [start, end] = [beforeCredentials.exec(text)?.[0].length ?? 0, text.lastIndexOf('@')];
  return start > 0 && end > start ? `${text.slice(0, start)}…${text.slice(end)}` : text;
}

/** User input for a message: shortened, and without the credentials of a URL. */
export function excerpt(text: string): string {
  const safe = withoutCredentials(text);
  return safe.length > maxEchoLength ? `${safe.slice(0, maxEchoLength)}…` : safe;
}

/** What other tools call these settings. */
const synonyms: Readonly<Record<string, readonly string[]>> = {
  name: ['cluster', 'clustername'],
  mem: ['memory', 'ram'],
  cpus: ['cores'],
  nodes: ['replicas', 'size', 'instances'],
  listen: ['port', 'address', 'bind'],
  tls: ['ssl', 'https'],
  'election-ms': ['electiontimeout'],
  'heartbeat-ms': ['heartbeatinterval'],
};

/** The next step after an unknown setting: the closest of `flags`, if one is close. */
export function suggestSetting(unknown: string, flags: readonly string[]): string {
  const letters = (text: string): string => text.toLowerCase().replace(/^regent_|[^a-z0-9]/g, '');
  const typed = letters(unknown.slice(0, maxEchoLength));
  if (typed === 'sshport') return 'Add the port to each entry of hosts, such as 192.0.2.11:2222.';
  if (/^(ssh(key|private|identity|jump|proxy|option)|identityfile|proxyjump)/.test(typed))
    return 'Set it in ~/.ssh/config, or in the file that ssh-config names.';
  const [closest] = flags
    .flatMap((flag) => [letters(flag), ...(synonyms[flag] ?? [])].map((name) => ({ flag, name, distance: editDistance(typed, name) })))
    .filter(
      ({ name, distance }) => distance <= (name.length > 4 ? 2 : 1) || typed.startsWith(name) || (typed.length > 2 && name.includes(typed)),
    )
    .sort((one, other) => one.distance - other.distance);
  return closest === undefined ? 'See docs/reference/settings.md or --help for the settings.' : `Did you mean "${closest.flag}"?`;
}

/** Levenshtein distance. */
export function editDistance(from: string, to: string): number {
  let above = Array.from({ length: to.length + 1 }, (_, k) => k);
  for (let i = 0; i < from.length; i += 1) {
    const row = [i + 1];
    for (let k = 0; k < to.length; k += 1)
      row.push(Math.min((row[k] ?? 0) + 1, (above[k + 1] ?? 0) + 1, (above[k] ?? 0) + Number(from[i] !== to[k])));
    above = row;
  }
  return above[to.length] ?? 0;
}
