/** Bounds on configuration input, so that any file is accepted or refused quickly. */
export const configLimits = {
  fileKib: 256,
  /** YAML tokens other than comments and white space. The parser's time and stack depth grow with them. */
  tokens: 4_000,
  /** Per setting, after aliases are expanded. */
  listItems: 1_000,
  valueLength: 8_192,
} as const;
