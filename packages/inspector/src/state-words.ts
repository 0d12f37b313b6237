/** The display labels of a state. */
export interface StateWords {
  /** A short name for the state. It has no finite verb, so that it fits one subject or several. */
  readonly name: string;
  /** `good`: healthy; `busy`: in progress; `bad`: failed; `idle`: not started. */
  readonly tone: 'good' | 'busy' | 'bad' | 'idle';
  /** What the state waits for, worded to complete "waiting for …". Absent if it waits for nothing. */
  readonly waitsFor?: string;
  /** Advice for an operator if the state persists: one imperative sentence, or a note that no action is needed. */
  readonly operator?: string;
}

/** What a state declares as its `meta`. By default, the name is the state's key as words. */
export type StateLabel = Omit<StateWords, 'name'> & Partial<Pick<StateWords, 'name'>>;

/** Copies only the label fields. The rest of `meta` is the program's own data and must not enter the feed. */
export function wordsOf(key: string, { name, tone, waitsFor, operator }: StateLabel): StateWords {
  const phrase = typeof waitsFor === 'string' ? waitsFor : '';
  return {
    // A word that is capitalized within the phrase is a proper noun.
    name:
      typeof name === 'string'
        ? name
        : key.replaceAll(/(?<=[a-z])[A-Z][a-z]+/g, (word) => ` ${phrase.includes(word) ? word : word.toLowerCase()}`),
    tone,
    ...(typeof waitsFor === 'string' && { waitsFor }),
    ...(typeof operator === 'string' && { operator }),
  };
}
