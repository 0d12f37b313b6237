/** A parsed command line, by the options' names in camel case. Settings appear under their keys, and are validated by `sourcesOf`. */
export type Options = Readonly<Record<string, unknown>>;

export type Environment = Readonly<Record<string, string | undefined>>;
