/** Sends raw requests to a daemon, and validates each response against the committed OpenAPI description. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { request, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { Ajv2020 } from 'ajv/dist/2020.js';

type Responses = Record<string, { content: Record<string, { schema: object }> }>;

export const descriptionText = readFileSync(join(import.meta.dirname, '../../../docs/openapi.json'), 'utf8');

/** Object schemas reject additional properties here, so that an undocumented field fails the test. */
const { paths, components } = JSON.parse(descriptionText, (_, value: { properties?: object } | null) =>
  value?.properties === undefined || 'error' in value.properties ? value : { additionalProperties: false, ...value },
) as { paths: Record<string, Record<string, { responses: Responses }>>; components: { schemas: { Error: object } } };

const ajv = new Ajv2020({ keywords: ['components'], allowUnionTypes: true });

export interface Checked {
  readonly status: number | undefined;
  /** For a streamed response, its last line. */
  readonly body: { readonly error?: { readonly code: string; readonly message: string }; readonly [field: string]: unknown };
}

/** @param line such as `GET /v1/status` */
export async function checkedRequest(socketPath: string, line: string, body?: string | object): Promise<Checked> {
  const [method = '', path = ''] = line.split(' ');
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request({ socketPath, method, path }, resolve)
      .on('error', reject)
      .end(typeof body === 'object' ? JSON.stringify(body) : body);
  });
  const success = paths[path.replace(/\?.*/, '')]?.[method.toLowerCase()]?.responses['200'];
  const schema = response.statusCode === 200 ? success?.content[response.headers['content-type'] ?? '']?.schema : components.schemas.Error;
  assert.ok(schema !== undefined, `${line} is not described`);
  const validate = ajv.compile({ ...schema, components });
  const documents = (await text(response))
    .trim()
    .split('\n')
    .map((json) => JSON.parse(json) as Checked['body']);
  for (const document of documents) assert.ok(validate(document), `${line}: ${JSON.stringify(validate.errors)}`);
  return { status: response.statusCode, body: documents.at(-1) ?? {} };
}
