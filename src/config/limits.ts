/** Bounds on configuration input, so that a wrong file is refused quickly. */
export const configLimits = {
  fileKib: 256,
  /** Per setting: how often one YAML anchor may be expanded. */
  aliases: 100,
  /** An alias can put a list into another, or into itself. */
  listDepth: 4,
  /** Per setting, after aliases are expanded. */
  valueLength: 8_192,
} as const;
