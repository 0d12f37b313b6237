import type { DecisionEvent } from './feed-format.ts';
import type { Redactor } from './plain.ts';

/** The redacted code, severity and fields of a `decision`; empty if it has no code. */
export function codeOf(
  { code, severity, fields }: Readonly<Record<string, unknown>>,
  redactor: Redactor,
): Pick<DecisionEvent, 'code' | 'severity' | 'fields'> {
  if (typeof code !== 'string') return {};
  return {
    code: redactor.text(code),
    ...(typeof severity === 'string' && { severity: redactor.text(severity) }),
    ...(fields !== undefined && { fields: redactor.plain(fields) }),
  };
}
