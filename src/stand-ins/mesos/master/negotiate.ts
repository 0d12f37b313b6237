/** Request decoding and content negotiation for the v1 scheduler and operator APIs. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { CodecError, decode, mediaTypes, type Encoding, type Message } from '../../../protocols/mesos/codec.ts';
import { JsonMessageError, readJsonMessage } from '../../../protocols/mesos/from-json.ts';
import { sendText } from '../http.ts';

/** Number of bytes of an unparsable body that the error message quotes. */
const quoteBytes = 100;

/** Decodes the request's call. On failure, sends an error response and returns `null`. */
export function readCall(
  type: 'scheduler.Call' | 'master.Call',
  request: IncomingMessage,
  response: ServerResponse,
  body: Buffer,
): Message | null {
  const refuse = (status: number, message: string, headers: Record<string, string> = {}): null => {
    sendText(response, status, message, headers);
    return null;
  };
  if (request.method !== 'POST')
    return refuse(405, `405 Method Not Allowed. Expecting one of { 'POST' }, but received '${request.method}'.`, { allow: 'POST' });
  const contentType = request.headers['content-type'];
  if (contentType === undefined) return refuse(400, "Expecting 'Content-Type' to be present");
  const input = (Object.keys(mediaTypes) as Encoding[]).find((encoding) => mediaTypes[encoding] === contentType);
  if (input === undefined) return refuse(415, "Expecting 'Content-Type' of application/json or application/x-protobuf");
  try {
    return input === 'protobuf' ? decode(type, body, input) : readJsonMessage(type, body.toString('utf8'));
  } catch (error) {
    if (error instanceof JsonMessageError) return refuse(400, `Failed to convert JSON into Call protobuf: ${error.message}`);
    if (error instanceof CodecError) return refuse(400, 'Failed to parse body into Call protobuf');
    if (error instanceof SyntaxError)
      return refuse(
        400,
        `Failed to parse body into JSON: syntax error at line 1 near: ${body.toString('utf8', 0, quoteBytes).replace(/^\{/, '').trimEnd()}`,
      );
    throw error;
  }
}

/** Chooses the response's encoding, preferring JSON. If neither is acceptable, responds with 406 and returns `null`. */
export function answerEncoding(request: IncomingMessage, response: ServerResponse): Encoding | null {
  const accept = request.headers.accept ?? '*/*';
  if (accept.includes(mediaTypes.json) || /\*\/\*|application\/\*/.test(accept)) return 'json';
  if (accept.includes(mediaTypes.protobuf)) return 'protobuf';
  sendText(response, 406, "Expecting 'Accept' to allow 'application/x-protobuf' or 'application/json'");
  return null;
}
