import assert from 'node:assert/strict';
import { test } from 'node:test';
import { greetingOf } from '../../../../src/domain/notifications/addresses.ts';
import { bodies, formatOf } from '../../../../src/domain/notifications/chat-formats.ts';

const event = { code: 'job.failed', title: 'Job "a_b" failed', detail: '``` <users/all> @everyone &', url: 'https://example.org/r' };
const letter = { id: 'id', cluster: 'demo', time: '', events: [event] };

test("a webhook's URL selects its format", () => {
  for (const [url, format] of Object.entries({
    'prod-1.westeurope.logic.azure.com:443/workflows/a': 'workflow',
    'a.0b.environment.api.powerplatform.com/powerautomate/a': 'workflow',
    'team.webhook.office.com/webhookb2/a': 'teams',
    'chat.googleapis.com/v1/spaces/a/messages?key=b': 'google-chat',
    'Discord.com/api/webhooks/1/a': 'discord',
    'canary.discordapp.com/api/v10/webhooks/1/a': 'discord',
    'discord.com/api/webhooks/1/a/slack': 'json',
    'discord.com.example.org/discord.com': 'json',
  }))
    assert.equal(formatOf(new URL(`https://${url}`)), format, url);
});

test("each service gets only its own fields, in which a notebook's text stays text", () => {
  const text = "[demo] Job `a_b` failed\n```\n''' <\u200busers/all> @\u200beveryone &\n```\nhttps://example.org/r";
  assert.deepEqual(bodies['google-chat'](letter), { text });
  assert.deepEqual(bodies.discord(letter), { content: text, allowed_mentions: { parse: [] } });
  const body = [{ inlines: [{ type: 'TextRun', text: event.detail }] }, { actions: [{ type: 'Action.OpenUrl', url: event.url }] }];
  const attachments = [{ contentType: 'application/vnd.microsoft.card.adaptive', content: { type: 'AdaptiveCard', body } }];
  assert.deepEqual(Object.keys(bodies.teams(letter)), ['type', 'attachments']);
  assert.partialDeepStrictEqual(bodies.workflow(letter), { ...letter, type: 'message', attachments });
});

test('the largest message fits each service, and still names every job', () => {
  const names = Array.from({ length: 11 }, (_, k) => `${k}`.padEnd(60, '报'));
  const events = names.map((name) => ({
    ...event,
    title: `Job "${name}" has recovered (run 100000, due 2027-01-01T06:00:00Z)`,
    detail: '错@😀'.repeat(125),
    url: event.url + encodeURIComponent(name),
  }));
  const large = { ...letter, events };
  assert.ok((bodies.discord(large) as { content: string }).content.length <= 2_000);
  for (const format of ['teams', 'google-chat', 'discord'] as const) {
    const json = JSON.stringify(bodies[format](large));
    assert.ok(Buffer.byteLength(json) <= 20_000 && names.every((name) => json.includes(name)), format);
  }
});

test("a workflow's whole body fits Teams, and its events stay complete", () => {
  const events = Array.from({ length: 10 }, (_, k) => ({ ...event, title: `Job "销售${k}" failed`, detail: '错'.repeat(300) }));
  const body = bodies.workflow({ ...letter, events });
  assert.ok(Buffer.byteLength(JSON.stringify(body)) <= 28_000);
  assert.partialDeepStrictEqual(body, { events });
  assert.match(JSON.stringify(body), /"TextRun","text":"错{50}/);
});

test('mail greets with a fully qualified name', () => {
  assert.equal(greetingOf('lab.example.com', 'a@example.org'), 'lab.example.com');
  for (const hostname of ['lab', '', 'localhost.localdomain', 'lab.local', '10.0.0.1', 'a_b.example.com'])
    assert.equal(greetingOf(hostname, 'a@example.org'), 'example.org');
});
