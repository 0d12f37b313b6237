/** A client may send requests on a WebSocket and leave at once. Whatever has reached the gateway by then is still forwarded. */
import type { Socket } from 'node:net';
import type { Writable } from 'node:stream';

/**
 * Node destroys a socket when a write fails, and with it the input that Linux still holds. With this, output to a client that has left is
 * discarded, and the socket closes only when its input ends.
 */
export function ignoreWriteErrors(socket: Socket): void {
  const [write, writev] = [socket._write.bind(socket), socket._writev?.bind(socket)];
  socket._write = (chunk, encoding, done) => write(chunk, encoding, () => done());
  if (writev) socket._writev = (chunks, done) => writev(chunks, () => done());
}

/** Ends `destination` with the input that a closed socket has buffered. */
export function forwardRest(socket: Socket, destination: Writable): void {
  socket.unpipe(destination);
  while (destination.writable) {
    const chunk = socket.read() as Buffer | null;
    if (chunk === null) destination.end();
    else destination.write(chunk);
  }
}
