import type { DecisionEvent } from './feed-format.ts';
import { redacted, type Redactor } from './plain.ts';

/** Redacts the text of one field of a `decision` event: entirely if the field's key is hidden, and otherwise only its secrets. */
export function textUnder(key: string, text: string, redactor: Redactor): string {
  return redactor.isHiddenKey(key) ? redacted : redactor.text(text);
}

/** The redacted code, severity and fields of a `decision`; empty if it has no code. */
export function codeOf(
  { code, severity, fields }: Readonly<Record<string, unknown>>,
  redactor: Redactor,
): Pick<DecisionEvent, 'code' | 'severity' | 'fields'> {
  if (typeof code !== 'string') return {};
  return {
    code: textUnder('code', code, redactor),
    ...(typeof severity === 'string' && { severity: textUnder('severity', severity, redactor) }),
    ...(fields !== undefined && { fields: redactor.plain(fields, 'fields') }),
  };
}
