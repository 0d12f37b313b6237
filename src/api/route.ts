/** A route is declared once. The server, the client and the OpenAPI description are all derived from the declaration. */
import type { JsonSchema, Schema } from './schema.ts';

/** The largest request body that the daemon accepts. */
export const maxBodyBytes = 1024 * 1024;
export const streamContentType = 'application/x-ndjson';
/** The value of the `Upgrade` header that opens a tunnel. */
export const tunnelProtocol = 'tcp';

export interface Operation<Input> {
  readonly id: string;
  readonly method: 'GET' | 'POST';
  readonly path: `/${string}`;
  readonly summary: string;
  /** The JSON body of a POST, or the query of a GET. */
  readonly request?: Schema<Input>;
  /** Refused on the TLS listener. */
  readonly isSocketOnly?: true;
}

export interface Route<Input, Output> extends Operation<Input> {
  readonly kind: 'call';
  readonly response: Schema<Output>;
  /** For a response that is text instead of JSON. */
  readonly contentType?: string;
  /** The response holds a user's data, so nothing in it is rewritten as a suggested command. */
  readonly isVerbatim?: true;
}

/** Responds with one JSON object per line. The last is `{"done":true}` or an error. */
export interface StreamRoute<Input, Line> extends Operation<Input> {
  readonly kind: 'stream';
  readonly line: Schema<Line>;
}

/** Upgrades the connection to a byte stream. */
export interface TunnelRoute<Input> extends Operation<Input> {
  readonly kind: 'tunnel';
}

export type AnyRoute = Route<unknown, unknown> | StreamRoute<unknown, unknown> | TunnelRoute<unknown>;

export function route<Output, Input = undefined>(declared: Omit<Route<Input, Output>, 'kind'>): Route<Input, Output> {
  return { ...declared, kind: 'call' };
}

export function streamRoute<Line, Input = undefined>(declared: Omit<StreamRoute<Input, Line>, 'kind'>): StreamRoute<Input, Line> {
  return { ...declared, kind: 'stream' };
}

export function tunnelRoute<Input = undefined>(declared: Omit<TunnelRoute<Input>, 'kind' | 'method'>): TunnelRoute<Input> {
  return { ...declared, method: 'GET', kind: 'tunnel' };
}

/** Requests reject unknown fields, so that a daemon never ignores an option that it does not support. */
export function requestSchema({ json }: Schema<unknown>): JsonSchema {
  return 'properties' in json ? { additionalProperties: false, ...json } : json;
}
