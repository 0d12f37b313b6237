/** Renders docs/events.md from the event catalog. */
import { catalog, createEvent, eventCodes, type EventCode } from '../../../src/domain/events/catalog.ts';
import type { FieldSchema } from '../../../src/domain/events/define.ts';

const heading = `# Events

Each event has a stable \`code\`, a \`severity\` and \`fields\`. They appear in the daemon's log and under \`decisions\` in
\`./regent status --json\`. Match codes and fields: messages and the text of a \`reason\` may change.

The log level follows the severity: \`info\` is normal operation, \`warning\` a failure that Regent retries or repairs, and \`error\` an outage
or something that needs an operator. This page is generated from \`src/domain/events\`.

| Code | Severity | Message, with {fields} |
| --- | --- | --- |
`;

export const renderEventDocs = (): string => heading + eventCodes.map(renderRow).join('');

function renderRow(code: EventCode): string {
  const schema = Object.entries(catalog[code].fields as FieldSchema);
  const placeholders = schema.map(([name, type]) => [name, type === 'strings' ? [`{${name}}`] : `{${name}}`]);
  const { severity, sentence } = createEvent(code, Object.fromEntries(placeholders) as never);
  const notes = schema.flatMap(([name, type]) => {
    if (typeof type !== 'string') return [`{${name}}: ${type.join(', ')}`];
    return sentence.includes(`{${name}}`) ? [] : [`{${name}}`];
  });
  // A message that computes with a field cannot show its placeholder.
  const message = sentence.replaceAll('NaN', 'N');
  return `| \`${code}\` | ${severity} | ${message}${notes.length === 0 ? '' : ` (${notes.join('; ')})`} |\n`;
}
