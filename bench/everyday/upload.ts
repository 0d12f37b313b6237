/** Uploads a new file as JupyterLab's page does: in chunks of 1 MiB, each after the response to the one before. */
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import type { Workload } from '../compare.ts';
import { roundsOr } from '../rounds.ts';
import { timeRequest } from './jobs.ts';
import type { Server } from './workloads.ts';

export const uploadOf = (uploadedMib: number): Workload<Server> => ({
  subjects: { upload: { what: `Upload ${uploadedMib} MiB` } },
  rounds: roundsOr(6),
  prepare: ({ client }) =>
    Promise.resolve(async () => {
      const bytes = randomBytes(2 ** 20);
      const sent = createHash('sha256');
      let totalMs = 0;
      for (let chunk = 1; chunk <= uploadedMib; chunk += 1) {
        bytes.writeUInt32LE(chunk);
        sent.update(bytes);
        const model = { type: 'file', format: 'base64', chunk: chunk === uploadedMib ? -1 : chunk, content: bytes.toString('base64') };
        totalMs += (await timeRequest(client, 'PUT', 'upload.bin', model)).ms;
      }
      const { body } = await timeRequest(client, 'GET', 'upload.bin?content=0&hash=1');
      assert.equal((JSON.parse(body) as { hash: string }).hash, sent.digest('hex'));
      // Emptying the file first keeps it out of the trash, and drops its unwritten pages before the other side's turn.
      await client.save('upload.bin', '');
      await timeRequest(client, 'DELETE', 'upload.bin');
      return { upload: totalMs };
    }),
});

/** This exceeds the largest file that the history keeps a copy of. */
export const upload = uploadOf(128);
