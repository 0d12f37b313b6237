/** Reads and validates the input of an API request. */
import type { IncomingMessage } from 'node:http';
import type { ErrorObject, ValidateFunction } from 'ajv';
import { maxBodyBytes, requestSchema, type AnyRoute } from '../api/route.ts';
import type { JsonSchema } from '../api/schema.ts';
import { RegentError, UsageError } from '../domain/errors.ts';

const validators = new Map<AnyRoute, ValidateFunction>();
const next = 'GET /v1/openapi.json describes each request.';

/** @throws {RegentError} `REGENT_USAGE` or `REGENT_BODY_TOO_LARGE` */
export async function readInput(route: AnyRoute, request: IncomingMessage): Promise<unknown> {
  if (route.request === undefined) return undefined;
  const isQuery = route.method === 'GET';
  const input = isQuery ? Object.fromEntries(new URL(request.url ?? '', 'http://api').searchParams) : parseJson(await readBody(request));
  return validateInput(route, input);
}

/** @throws {UsageError} */
export async function validateInput(route: AnyRoute, input: unknown): Promise<unknown> {
  if (route.request === undefined) return undefined;
  let validate = validators.get(route);
  if (validate === undefined) {
    const { Ajv } = await import('ajv');
    const ajv = new Ajv({ coerceTypes: route.method === 'GET', meta: false, validateSchema: false, strictTypes: false });
    validate = ajv.compile(requestSchema(route.request));
    validators.set(route, validate);
  }
  if (validate(input)) return input;
  throw new UsageError(`invalid request: ${describeMismatch(route.request.json, input, validate.errors ?? [])}`, { next });
}

type TaggedUnion = readonly { readonly properties: { readonly type: { readonly enum: readonly unknown[] } } }[];

/** In a tagged union, only the errors of the alternative that `type` selects are relevant. */
function describeMismatch(schema: JsonSchema, input: unknown, errors: readonly ErrorObject[]): string {
  const types = (schema['oneOf'] as TaggedUnion | undefined)?.map(({ properties }) => properties.type.enum[0]);
  if (types === undefined || typeof input !== 'object' || input === null) return describe(errors[0]);
  const index = 'type' in input ? types.indexOf(input.type) : -1;
  if (index < 0) return `type must be one of ${types.join(', ')}`;
  return describe(errors.find(({ schemaPath }) => schemaPath.startsWith(`#/oneOf/${index}/`)));
}

function describe(error: ErrorObject | undefined): string {
  if (error === undefined) return 'it does not match the schema';
  if (error.keyword === 'required') return `missing field "${`${error.instancePath}/${String(error.params['missingProperty'])}`.slice(1)}"`;
  if (error.keyword === 'additionalProperties') return `unknown field "${String(error.params['additionalProperty']).slice(0, 100)}"`;
  return `${error.instancePath.slice(1, 100) || 'it'} ${error.message}`;
}

function parseJson(body: string): unknown {
  try {
    return body === '' ? {} : JSON.parse(body);
  } catch {
    throw new UsageError('invalid request: the body is not JSON', { next });
  }
}

/** The rest of an oversized body is discarded instead of resetting the connection, so that the client receives the error. */
function readBody(request: IncomingMessage): Promise<string> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    request.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes <= maxBodyBytes) chunks.push(chunk);
      else reject(new RegentError('REGENT_BODY_TOO_LARGE', `the request body exceeds ${maxBodyBytes} bytes`));
    });
    request.on('end', () => resolve(Buffer.concat(chunks).toString()));
    request.on('error', (cause) => reject(new UsageError('the request body is incomplete', { cause })));
  });
}
