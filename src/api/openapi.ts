/** Generates the OpenAPI 3.1 description from the route table. */
import { errorSchema } from './errors.ts';
import { requestSchema, streamContentType, tunnelProtocol, type AnyRoute } from './route.ts';
import { routes } from './routes.ts';
import * as s from './schema.ts';

const error = { $ref: '#/components/schemas/Error' };

export function describeApi(): Readonly<Record<string, unknown>> {
  const paths = [...Map.groupBy(routes, ({ path }) => path)].map(([path, group]) => [
    path,
    Object.fromEntries(group.map((route) => [route.method.toLowerCase(), describeOperation(route)])),
  ]);
  return {
    openapi: '3.1.0',
    info: {
      title: 'Regent operator API',
      version: '1',
      description: "Served on the daemon's UNIX socket, and optionally on TLS with client certificates. Responses may gain fields.",
    },
    security: [{}, { clientCertificate: [] }],
    paths: Object.fromEntries(paths),
    components: { schemas: { Error: errorSchema.json }, securitySchemes: { clientCertificate: { type: 'mutualTLS' } } },
  };
}

function describeOperation(route: AnyRoute): object {
  return {
    operationId: route.id,
    summary: route.summary,
    ...(route.isSocketOnly && { description: 'Available on the UNIX socket only.', security: [] }),
    ...describeRequest(route),
    responses: { ...describeSuccess(route), default: { description: 'Error', content: { 'application/json': { schema: error } } } },
  };
}

function describeRequest({ method, request }: AnyRoute): object {
  if (request === undefined) return {};
  const { properties = {}, required } = request.json as { properties?: Record<string, unknown>; required?: readonly string[] };
  if (method === 'POST')
    return { requestBody: { required: required?.length !== 0, content: { 'application/json': { schema: requestSchema(request) } } } };
  return {
    parameters: Object.entries(properties).map(([name, schema]) => ({ name, in: 'query', required: required?.includes(name), schema })),
  };
}

function describeSuccess(route: AnyRoute): object {
  if (route.kind === 'tunnel') return { 101: { description: `A byte stream, if requested with "Upgrade: ${tunnelProtocol}"` } };
  if (route.kind === 'call')
    return { 200: { description: 'Success', content: { [route.contentType ?? 'application/json']: { schema: route.response.json } } } };
  const schema = s.union(route.line, s.object({ done: s.oneOf(true) }), s.raw(error)).json;
  return { 200: { description: 'One object per line; the last has "done" or "error"', content: { [streamContentType]: { schema } } } };
}
