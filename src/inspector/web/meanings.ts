/** Definitions of terms that a newcomer may not know. They follow docs/reference/glossary.md. */
export const meanings: Readonly<Record<string, string>> = {
  term: 'Term: the number of a period with at most one etcd leader. Each election starts a new one.',
  epoch: 'Epoch: the version of the route to Jupyter. It increases with every change.',
  learner: 'Learner: a new member of etcd, which has no vote yet.',
  quorum: 'Quorum: the majority of members that etcd needs to commit a write.',
  slot: 'Slot: the position of a container in the cluster. A replacement reuses it.',
};

const known = new RegExp(`\\b(${Object.keys(meanings).join('|')})\\b`, 'i');

/** Splits text so that the parts at odd indexes are glossary terms. */
export function partsOf(text: string): readonly string[] {
  return text.split(known);
}

/** Returns a tooltip for a container label or for the glossary terms in a text; `undefined` if there is nothing to explain. */
export function explain(text: string): string | undefined {
  if (/\(s\d+-i\d+\)$/.test(text)) return 'Hostname, then slot and incarnation. The hostname that ends in -0 moves to the leader.';
  if (/^s\d+-i\d+$/.test(text)) return 'Slot and incarnation of a container that has no hostname yet.';
  return (
    partsOf(text)
      .flatMap((part) => meanings[part.toLowerCase()] ?? [])
      .join('\n') || undefined
  );
}
