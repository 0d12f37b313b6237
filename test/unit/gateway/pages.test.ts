import assert from 'node:assert/strict';
import { test } from 'node:test';
import { invitationPage } from '../../../src/gateway/logins/pages.ts';

test('the login pages have a dark mode, whose rules cannot match in a report', () => {
  const html = invitationPage('ada')('lab');
  assert.match(html, /<meta name="color-scheme" content="light dark">.*<body class="narrow">/s);
  const rules = /\(prefers-color-scheme: dark\) \{\n(.*?)\n\}/s.exec(html)?.[1] ?? assert.fail('the stylesheet has no dark rules');
  for (const rule of rules.split('\n')) assert.match(rule.replaceAll(/\(.*\)/g, ''), /^ +body\.narrow [^,]*\{/);
});
