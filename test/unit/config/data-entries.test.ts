// @tags linux
import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import { test } from 'node:test';
import { Command } from 'commander';
import { withSettings } from '../../../src/cli/program/options.ts';
import { gatherSettings } from '../../../src/config/sources.ts';
import { externalRequest } from '../../../src/operations/change-request.ts';

test('--data can be repeated, and its paths become absolute', () => {
  const args = ['/srv/my data/', 'results:RW', '~/a:ro, /srv/my data'].flatMap((value) => ['--data', value]);
  const options = withSettings(new Command(), 'up').parse(args, { from: 'user' }).opts();
  assert.deepEqual(gatherSettings(options, { HOME: '/home/ann' }).data, ['/srv/my data', `${resolve('results')}:rw`, '/home/ann/a']);
});

test('an empty path, an unknown mode and a second path are refused', () => {
  for (const data of ['', ':rw', ':ro', '/a:wr', '/a:/b', '/a:/b:rw']) assert.throws(() => gatherSettings({ data }, {}), /--data/, data);
});

test('a cluster of `run` explains why it has no data folders', () => {
  assert.throws(() => externalRequest({ data: '/srv/a' }), /cannot mount folders on your agents/);
});
