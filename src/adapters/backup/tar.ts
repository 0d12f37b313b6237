/** Runs GNU tar for a restore, with numeric owners, ACLs and the users' extended attributes. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { RegentError } from '../../domain/errors.ts';
import { exitOf } from '../../util/process.ts';

/** Attributes of other namespaces could give a program capabilities, or change the layout and quotas of CephFS. */
const metadata = ['--numeric-owner', '--xattrs', '--xattrs-include=user.*', '--xattrs-include=system.posix_acl_*'];
/** Each write to the share is a round trip, and tar's default size is 10 KiB. */
const largeRecords = '--record-size=1M';
/** tar only warns of this, and does not escape the names, so the message can span lines. */
const attributeFailure = /^tar: \w+: Cannot set '(?<name>.*?)' extended attribute for file '(?<file>.*)': (?<reason>[^:']+)$/s;
/** The file system cannot store the attribute, so another attempt would not help. ext4 reports a large one as a lack of space. */
const lastingReason = /not supported|not permitted|Permission denied|Invalid argument|too long|out of range|No space/;

interface Messages {
  error?: string;
  readonly lost: Map<'ACLs' | 'extended attributes', string>;
}

async function readMessages(stderr: Readable): Promise<Messages> {
  const messages: Messages = { lost: new Map() };
  let message = '';
  for await (const line of createInterface(stderr)) {
    message += line;
    const { name, file = '', reason = '' } = attributeFailure.exec(message)?.groups ?? {};
    if (name === undefined && /^tar: \w+: Cannot set '/.test(message)) continue;
    if (name === undefined || !lastingReason.test(reason)) messages.error ??= message;
    else messages.lost.set(name.startsWith('user.') ? 'extended attributes' : 'ACLs', `${JSON.stringify(file.slice(0, 200))} (${reason})`);
    message = '';
  }
  return messages;
}

/**
 * Extracts an archive, and reports the attributes that the file system cannot store.
 *
 * @param members tar's arguments that select members
 * @param destination for messages
 */
export async function extract(
  archive: AsyncIterable<Buffer>,
  folder: string,
  members: readonly string[],
  destination = 'the share',
): Promise<{ readonly warnings: readonly string[]; readonly hasLostAcls: boolean }> {
  // With --ignore-zeros, tar reads its input to the end, where the checksum is verified.
  const options = ['--extract', '--file=-', '--same-permissions', '--ignore-zeros', '--warning=none', '--warning=xattr-write'];
  const tar = spawn('tar', [...options, ...metadata, largeRecords, '--read-full-records', ...members], {
    cwd: folder,
    stdio: ['pipe', 'ignore', 'pipe'],
    env: { PATH: process.env['PATH'] },
  });
  const [failure, { error = '', lost }] = await Promise.all([
    pipeline(archive, tar.stdin).catch((cause: unknown) => cause),
    readMessages(tar.stderr),
    once(tar, 'close'),
  ]);
  if (failure instanceof RegentError) throw failure;
  if (failure !== undefined || tar.exitCode !== 0 || attributeFailure.test(error))
    throw new RegentError('REGENT_RESTORE_FAILED', `cannot write the files to ${destination}: ${error.slice(-300)}`, {
      cause: failure,
      next: 'Check its free space, and repeat the command.',
    });
  const warnings = [...lost].map(([kind, example]) => `${destination} cannot store the ${kind} of some files, such as ${example}`);
  return { warnings, hasLostAcls: lost.has('ACLs') };
}

/** Archives files that have already been restored. */
export async function* pack(folder: string, members: readonly string[]): AsyncGenerator<Buffer> {
  const tar = spawn('tar', ['--create', '--file=-', '--format=posix', largeRecords, ...metadata, ...members], { cwd: folder });
  const exit = exitOf(tar);
  yield* tar.stdout as AsyncIterable<Buffer>;
  const { exitCode, stderr } = await exit;
  // 1 means that a file's times changed meanwhile. Nothing writes to these files, but CephFS updates a folder's times with a delay.
  if (exitCode !== 0 && exitCode !== 1)
    throw new RegentError('REGENT_RESTORE_FAILED', `cannot read the restored files: ${stderr.trim().slice(-300)}`);
}
