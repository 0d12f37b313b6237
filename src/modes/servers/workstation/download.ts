/** Downloads a file over HTTP, through the proxy that `http_proxy`, `https_proxy` and `no_proxy` select. */
import { createWriteStream } from 'node:fs';
import { unescape } from 'node:querystring';
import { pipeline } from 'node:stream/promises';
import { EnvHttpProxyAgent, interceptors, request } from 'undici';
import { MachineError } from '../../../domain/errors.ts';

const stallMs = 60_000;
const maxRedirections = 10;

/** Without credentials and query, which may be secret. */
export const shownUrl = ({ origin, pathname }: URL): string => origin + pathname;

/** Saves the bytes as the server sends them. The caller verifies them. @throws {MachineError} */
export async function download(url: URL, path: string, onProgress: (receivedMib: number) => void): Promise<void> {
  const agent = new EnvHttpProxyAgent();
  const login = Buffer.from(unescape(`${url.username}:${url.password}`)).toString('base64');
  try {
    // Not `fetch`: it would decompress an archive that the server labels with a Content-Encoding.
    const { statusCode, body } = await request(url, {
      dispatcher: agent.compose(interceptors.redirect({ maxRedirections })),
      headers: { 'user-agent': 'regent', ...(url.username !== '' && { authorization: `Basic ${login}` }) },
      headersTimeout: stallMs,
      bodyTimeout: stallMs,
    });
    if (statusCode !== 200) {
      body.on('error', () => undefined);
      throw new Error(`HTTP status ${statusCode}`);
    }
    const file = createWriteStream(path, { flush: true });
    using _progress = setInterval(() => onProgress(Math.round(file.bytesWritten / 2 ** 20)), 1_000);
    await pipeline(body, file);
  } catch (cause) {
    // Not `errorMessageOf`: undici names a proxy's refusal an AbortError. Its further sentences are advice for programmers.
    const { message, code } = cause as NodeJS.ErrnoException;
    const [reason] = (message || String(code)).split('. ');
    throw new MachineError(`cannot download ${shownUrl(url)}: ${reason}`, {
      cause,
      next: 'Check the URL and the variables https_proxy and no_proxy, or download the file yourself and give its path.',
    });
  } finally {
    await agent.destroy();
  }
}
