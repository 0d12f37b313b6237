/** Reads and validates the input of an API request. */
import type { IncomingMessage } from 'node:http';
import type { ErrorObject, ValidateFunction } from 'ajv';
import { maxBodyBytes, requestSchema, type AnyRoute } from '../api/route.ts';
import { RegentError, UsageError } from '../domain/errors.ts';

const validators = new Map<AnyRoute, ValidateFunction>();
const next = 'GET /v1/openapi.json describes each request.';

/** @throws {RegentError} `REGENT_USAGE` or `REGENT_BODY_TOO_LARGE` */
export async function readInput(route: AnyRoute, request: IncomingMessage): Promise<unknown> {
  if (route.request === undefined) return undefined;
  const isQuery = route.method === 'GET';
  const input = isQuery ? Object.fromEntries(new URL(request.url ?? '', 'http://api').searchParams) : parseJson(await readBody(request));
  let validate = validators.get(route);
  if (validate === undefined) {
    const { Ajv } = await import('ajv');
    const ajv = new Ajv({ coerceTypes: isQuery, meta: false, validateSchema: false, strictTypes: false });
    validate = ajv.compile(requestSchema(route.request));
    validators.set(route, validate);
  }
  if (validate(input)) return input;
  throw new UsageError(`invalid request: ${describe(validate.errors ?? [])}`, { next });
}

function describe(errors: readonly ErrorObject[]): string {
  // In a tagged union, every alternative but the intended one fails on its tag or on a field that it alone requires.
  const error = errors.find(({ instancePath }) => instancePath !== '' && instancePath !== '/type') ?? errors.at(-1);
  if (error === undefined || error.keyword === 'oneOf') return 'the type is unknown, or a field that it requires is missing';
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
