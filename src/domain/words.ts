/** Lists items as in "a, b and c". `Intl.ListFormat` would load several megabytes of locale data into the daemon. */
export const joined = (items: readonly string[]): string => [items.slice(0, -1).join(', '), items.at(-1)].filter(Boolean).join(' and ');
