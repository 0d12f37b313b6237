/** A streaming HTTP response of RecordIO-framed events. */
import type { ServerResponse } from 'node:http';
import { encode, mediaTypes, type Encoding, type Message } from '../../../protocols/mesos/codec.ts';
import { withDefaults } from '../../../protocols/mesos/to-json.ts';
import { encodeRecord } from '../../../protocols/record-io.ts';
import { log } from '../http.ts';

/** A client with more buffered data than this is disconnected. */
const maxUnreadBytes = 64 * 1024 * 1024;

const heartbeatMs = 15_000;

export interface EventStream {
  send(event: Message): void;
  end(): void;
}

/** The stream sends heartbeats on a timer of its own, until it closes. */
export function openStream(
  response: ServerResponse,
  type: 'scheduler.Event' | 'master.Event',
  encoding: Encoding,
  headers: Record<string, string> = {},
): EventStream {
  response.writeHead(200, { ...headers, 'content-type': mediaTypes[encoding] });
  // Disable Nagle's algorithm, which would delay small events.
  response.socket?.setNoDelay(true);
  const stream: EventStream = {
    send(event) {
      if (response.writableEnded || response.destroyed) return;
      response.write(encodeRecord(encode(type, encoding === 'json' ? withDefaults(type, event) : event, encoding)));
      // Node merges all writes of one turn into one HTTP chunk. Mesos sends one chunk per record, and some clients rely on that.
      response.uncork();
      if (response.writableLength <= maxUnreadBytes) return;
      log('a stream is not read', { unreadBytes: response.writableLength });
      response.destroy();
    },
    end: () => void response.end(),
  };
  const heartbeat = setInterval(() => stream.send({ type: 'HEARTBEAT' }), heartbeatMs).unref();
  response.on('close', () => clearInterval(heartbeat));
  return stream;
}
