import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { renderCommands } from '../../../tools/commands-docs.ts';
import { makeProgram } from '../../../src/cli/command-line.ts';
import { installationRoot } from '../../../src/util/installation.ts';

test('docs/reference/commands.md matches the command definitions (./regent settings writes it)', () => {
  assert.equal(readFileSync(join(installationRoot, 'docs/reference/commands.md'), 'utf8'), renderCommands(makeProgram(() => undefined)));
});
