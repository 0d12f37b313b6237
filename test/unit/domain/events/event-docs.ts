/** Renders docs/reference/events.md from the event catalog. */
import { catalog, createEvent, eventCodes, type EventCode } from '../../../../src/domain/events/catalog.ts';
import type { FieldSchema } from '../../../../src/domain/events/define.ts';

const heading = `# Events

Each event has a stable \`code\`, a \`severity\` and \`fields\`. They appear in the daemon's log and under \`decisions\` in
\`./regent status --json\`. Match codes and fields: messages and the text of a \`reason\` may change.

The log level follows the severity. The messages below show fields in braces. This page is generated from \`src/domain/events\`.
`;

const severities = {
  error: 'An outage, or something that needs an operator.',
  warning: 'A failure that Regent retries or repairs.',
  info: 'Normal operation.',
} satisfies Record<(typeof catalog)[EventCode]['severity'], string>;

export function renderEventDocs(): string {
  const sections = Object.entries(severities).map(([severity, meaning]) => {
    const rows = eventCodes.filter((code) => catalog[code].severity === severity).map(renderRow);
    return `\n## Severity \`${severity}\`\n\n${meaning}\n\n| Code | Message |\n| --- | --- |\n${rows.join('')}`;
  });
  return heading + sections.join('');
}

function renderRow(code: EventCode): string {
  const schema = Object.entries(catalog[code].fields as FieldSchema);
  const placeholders = schema.map(([name, type]) => [name, type === 'strings' ? [`{${name}}`] : `{${name}}`]);
  const { sentence } = createEvent(code, Object.fromEntries(placeholders) as never);
  const notes = schema.flatMap(([name, type]) => {
    if (typeof type !== 'string') return [`{${name}}: ${type.join(', ')}`];
    return sentence.includes(`{${name}}`) ? [] : [`{${name}}`];
  });
  // A message that computes with a field cannot show its placeholder.
  const message = sentence.replaceAll('NaN', 'N');
  return `| \`${code}\` | ${message}${notes.length === 0 ? '' : ` (${notes.join('; ')})`} |\n`;
}
