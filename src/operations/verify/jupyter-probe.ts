/** C7 at the cluster's URL: checks authentication, runs a cell, saves a notebook and transfers an image (Jupyter Server REST API). */
import { randomUUID } from 'node:crypto';
import type { RequestInit, Response } from 'undici';
import { WebSocket, type ClientOptions } from 'ws';
import { readAtMost } from '../../util/streams.ts';
import type { Probes } from './probes.ts';
import { execIn, type Snapshot, type ClusterView } from './cluster-view.ts';

export async function probeJupyter(
  cluster: ClusterView,
  snapshot: Snapshot,
  leader: { readonly address: string } | null,
  probes: Probes,
): Promise<void> {
  const { outside } = cluster;
  const request = (path: string, init: RequestInit = {}): Promise<Response> =>
    outside.ask(path, {
      ...init,
      headers: { authorization: `token ${cluster.token}`, 'content-type': 'application/json' },
      // A save takes a few hundred round trips to the storage replicas.
      signal: AbortSignal.timeout(init.method === 'PUT' ? 30_000 : 10_000),
    });

  const refused = await outside.ask('/api/kernels', { signal: AbortSignal.timeout(10_000) });
  probes.check(refused.status === 401 || refused.status === 403, `without the token Jupyter answers ${refused.status} instead of refusing`);
  await refused.body?.cancel();
  // Avoid /api/status, which returns 500 while a kernel starts.
  const allowed = await request('/api/me');
  probes.check(allowed.ok, `with the token Jupyter answers ${allowed.status}`);
  await allowed.body?.cancel();

  const created = await request('/api/kernels', { method: 'POST', body: JSON.stringify({ name: 'python3' }) });
  if (probes.check(created.status === 201, `cannot start a kernel: ${await failureOf(created)}`)) {
    const { id } = JSON.parse(String(await bodyOf(created))) as { id: string };
    try {
      const printed = await runCell(
        `${outside.socketUrl}/api/kernels/${id}/channels?token=${cluster.token}`,
        addressCell,
        false,
        outside.socketOptions,
      );
      probes.check(
        snapshot.containers.some(({ address }) => address === printed.trim()),
        `a cell ran at ${printed.trim() || 'no address'}, which is no container of this cluster`,
      );
    } finally {
      await request(`/api/kernels/${id}`, { method: 'DELETE' });
    }
  }

  const file = `verify-${randomUUID()}.ipynb`;
  const notebook = { cells: [], metadata: {}, nbformat: 4, nbformat_minor: 5 };
  const saved = await request(`/api/contents/${file}`, { method: 'PUT', body: JSON.stringify({ type: 'notebook', content: notebook }) });
  if (probes.check(saved.ok, `cannot save a notebook: ${await failureOf(saved)}`)) {
    // One container is enough, because C6 checks that all containers see the same share.
    const reader = snapshot.containers.find(({ address }) => address === leader?.address);
    const { exitCode } = reader === undefined ? { exitCode: -1 } : await execIn(cluster, reader.id, `test -s /shared/notebooks/${file}`);
    probes.check(exitCode === 0, 'a notebook saved through Jupyter is not in the shared directory');
    await request(`/api/contents/${file}`, { method: 'DELETE' });
    await purgeHistory(request, file);
  }
  await probeFiles(request, probes);
}

/** The notebook user controls Jupyter, so its responses are untrusted. No legitimate response to these probes is this large. */
const maxResponseBytes = 1024 * 1024;

async function bodyOf({ body, url }: Response): Promise<Buffer> {
  const tooLong = (): Error => new Error(`Jupyter answered ${new URL(url).pathname} with more than ${maxResponseBytes / 1024} KiB`);
  return body === null ? Buffer.alloc(0) : readAtMost(body, maxResponseBytes, tooLong);
}

/** The status, and the start of the body if it is an error. */
async function failureOf(response: Response): Promise<string> {
  return `${response.status} ${response.ok ? '' : String(await bodyOf(response)).slice(0, 200)}`;
}

/** A one-pixel PNG. */
const pixel = 'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==';

/** Uploads an image, fetches it inline and as a download, as a browser would, and deletes it. */
async function probeFiles(request: (path: string, init?: RequestInit) => Promise<Response>, probes: Probes): Promise<void> {
  const file = `verify-${randomUUID()}.png`;
  const uploaded = await request(`/api/contents/${file}`, {
    method: 'PUT',
    body: JSON.stringify({ type: 'file', format: 'base64', content: pixel }),
  });
  await uploaded.body?.cancel();
  if (!probes.check(uploaded.ok, `cannot upload a file: ${uploaded.status}`)) return;
  for (const path of [`/files/${file}`, `/files/${file}?download=1`]) {
    const fetched = await request(path);
    const bytes = await bodyOf(fetched);
    probes.check(
      fetched.status === 200 && bytes.equals(Buffer.from(pixel, 'base64')),
      `cannot download an uploaded file: ${fetched.status}, ${bytes.length} bytes`,
    );
  }
  const deleted = await request(`/api/contents/${file}`, { method: 'DELETE' });
  probes.check(deleted.status === 204, `cannot delete a file: ${deleted.status}`);
  const gone = await request(`/api/contents/${file}?content=0`);
  await gone.body?.cancel();
  probes.check(gone.status === 404, `a deleted file still exists: ${gone.status}`);
  await purgeHistory(request, file);
}

/** Keeps a probe's file out of the user's deleted files. The status is ignored, because versions expire. */
async function purgeHistory(request: (path: string, init?: RequestInit) => Promise<Response>, file: string): Promise<void> {
  const response = await request(`/api/regent/versions?path=${encodeURIComponent(file)}`, { method: 'DELETE' });
  await response.body?.cancel();
}

/** Prints the IP address of the kernel's container. */
const addressCell = `import subprocess
print(subprocess.run(['hostname', '-I'], capture_output=True, text=True).stdout.split()[0])`;

/**
 * Runs one cell and returns its output (Jupyter messaging protocol 5.3, JSON over the channels WebSocket).
 *
 * The last argument holds the WebSocket options and the cell's timeout.
 */
export function runCell(
  url: string,
  code: string,
  keepsHistory = false,
  { timeoutMs = 15_000, ...options }: ClientOptions & { readonly timeoutMs?: number } = {},
): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = new WebSocket(url, { handshakeTimeout: 8_000, maxPayload: maxResponseBytes, ...options });
    const id = randomUUID();
    let printed = '';
    const timer = setTimeout(() => socket.terminate(), timeoutMs);
    socket.on('open', () => {
      socket.send(
        JSON.stringify({
          channel: 'shell',
          header: {
            msg_id: id,
            msg_type: 'execute_request',
            session: id,
            username: 'verify',
            version: '5.3',
            date: new Date().toISOString(),
          },
          parent_header: {},
          metadata: {},
          content: { code, silent: false, store_history: keepsHistory, user_expressions: {}, allow_stdin: false, stop_on_error: true },
          buffers: [],
        }),
      );
    });
    let replied = false;
    let idle = false;
    socket.on('message', (data) => {
      const message = JSON.parse(data instanceof Buffer ? data.toString('utf8') : '{}') as {
        msg_type: string;
        parent_header: { msg_id?: string };
        content: { text?: string; execution_state?: string; ename?: string; evalue?: string };
      };
      if (message.parent_header.msg_id !== id) return;
      if (message.msg_type === 'stream') printed += message.content.text ?? '';
      if (message.msg_type === 'error') printed += `${message.content.ename}: ${message.content.evalue}`;
      if (message.msg_type === 'execute_reply') replied = true;
      if (message.msg_type === 'status' && message.content.execution_state === 'idle') idle = true;
      if (replied && idle) socket.close();
    });
    socket.on('error', (error) => {
      clearTimeout(timer);
      reject(error);
    });
    socket.on('close', () => {
      clearTimeout(timer);
      if (replied) resolve(printed);
      else reject(new Error('the kernel did not answer over its WebSocket'));
    });
  });
}
