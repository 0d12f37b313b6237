/** Finds the current login key. It never passes through the infra etcd, where the holder of an earlier key could get it. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { rotatedKeyFile, type LoginKey } from '../../protocols/login-keys.ts';
import { tryJson } from '../../util/json.ts';
import { readUserFile } from '../../util/user-paths.ts';

/** Resolves to the key with this id. Rejects if that is not the current key, or has not arrived yet. */
export type KeySource = (id: string) => Promise<LoginKey>;

const scriptTimeoutMs = 30_000;

/** Reads what the host's daemon leaves beside the first key's file. `regent gateway` has no such file, and names a script instead. */
export function keySource(firstKey: string, file: string | undefined): KeySource {
  const script = process.env['GATEWAY_LOGIN_KEY_SCRIPT'];
  /** The script derives any key, so this keeps the gateway from returning to an earlier one. */
  const derivedIds = [''];
  return async (id) => {
    if (derivedIds.slice(0, -1).includes(id)) throw new Error('the accounts name a login key that has been replaced');
    const rotated = file === undefined ? null : await readUserFile(rotatedKeyFile(file)).catch(() => null);
    const key = (tryJson(rotated?.content.toString() ?? '') as LoginKey | undefined) ?? { id: '', secret: firstKey };
    if (key.id === id) return key;
    if (script === undefined) throw new Error("the accounts need a login key that this host's daemon has not delivered");
    const { stdout } = await promisify(execFile)(process.execPath, [...(JSON.parse(script) as string[]), id], { timeout: scriptTimeoutMs });
    if (derivedIds.at(-1) !== id) derivedIds.push(id);
    return { id, secret: stdout };
  };
}
