/** `info`: normal operation. `warning`: a failure that Regent retries or repairs. `error`: an outage, or an operator must act. */
export type Severity = 'info' | 'warning' | 'error';

interface FieldTypes {
  string: string;
  number: number;
  boolean: boolean;
  strings: readonly string[];
  'string?': string | null;
  'number?': number | null;
  'boolean?': boolean | null;
}

/** The type of each field: a type name, or the list of its possible values. */
export type FieldSchema = Readonly<Record<string, keyof FieldTypes | readonly string[]>>;

export type FieldValues<Schema extends FieldSchema> = {
  readonly [Name in keyof Schema]: Schema[Name] extends keyof FieldTypes ? FieldTypes[Schema[Name]] : Schema[Name][number];
};

export interface EventDefinition<Schema extends FieldSchema> {
  readonly severity: Severity;
  readonly fields: Schema;
  /** The message for people. Unlike the code and the fields, it may change between releases. */
  readonly render: (fields: FieldValues<Schema>) => string;
}

export function defineEvent<const Schema extends FieldSchema>(
  severity: Severity,
  fields: Schema,
  render: (fields: FieldValues<Schema>) => string,
): EventDefinition<Schema> {
  return { severity, fields, render };
}

/** An event whose only field is the `reason` that follows its summary. */
export function defineFailure(severity: Severity, summary: string): EventDefinition<{ readonly reason: 'string' }> {
  return defineEvent(severity, { reason: 'string' }, (f) => `${summary}: ${f.reason}`);
}

/** The fields of an event about one container. */
export const task = { taskId: 'string' } as const;
export const taskAndReason = { taskId: 'string', reason: 'string' } as const;
