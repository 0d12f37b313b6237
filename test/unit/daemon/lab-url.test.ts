/** The URL in the status, from which the links of invitations, reports and notifications are built. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { labUrl, labUrlOfConfig } from '../../../src/daemon/lab-url.ts';
import { readSettings } from '../../../src/domain/settings.ts';
import { jupyterUrl } from '../../../src/modes/servers/access/jupyter-url.ts';
import { deploymentOf } from '../modes/servers/engine-fixtures.ts';

const direct = { listen: '127.0.0.1:8888', 'base-url': '/jupyter/' };
const urlOf = (values: Record<string, string>): string => labUrl(readSettings([{ place: String, values }]));

test("Jupyter's URL names the reverse proxy in every mode", () => {
  assert.equal(urlOf(direct), 'http://127.0.0.1:8888/jupyter/lab');
  const values = { ...direct, 'public-origin': 'https://example.org' };
  for (const url of [urlOf(values), labUrlOfConfig(values), jupyterUrl({ ...deploymentOf(), values })])
    assert.equal(url, 'https://example.org/jupyter/lab');
});

test('public-origin is a scheme, a host and an optional port', () => {
  for (const origin of ['example.org', 'https://a/jupyter/', 'https://a:99999', 'https://u:p@a', 'ftp://a', 'https://a,https://b'])
    assert.throws(() => urlOf({ 'public-origin': origin }), /public-origin/, origin);
});
