/**
 * Which version of the Docker Engine API is spoken with an engine (Docker documentation, "Versioned API"). An engine refuses versions
 * below its oldest one: Docker 29 takes none before 1.44, Debian 12's Docker offers none after 1.41.
 */

/** The oldest version that has all that is asked here. */
const oldestApiVersion = '1.41';

/** An engine that cannot be spoken with. Its message names the version that the engine offers. */
class ApiVersionError extends Error {
  override readonly name = 'ApiVersionError';
}

/**
 * The lowest version that both sides speak: the nearest to the one that is tested.
 *
 * @param answer the parsed response of `GET /version`
 * @throws {ApiVersionError} where there is none, or the answer is no Docker engine's
 */
export function apiVersionFor(answer: unknown): string {
  const said = Object(answer) as Record<string, unknown>;
  const newest = said['ApiVersion'];
  const oldest = said['MinAPIVersion'] ?? oldestApiVersion;
  if (!isVersion(newest) || !isVersion(oldest)) throw new ApiVersionError('it does not say which API versions it offers');
  if (compare(newest, oldestApiVersion) < 0)
    throw new ApiVersionError(`it offers the API up to version ${newest}, and version ${oldestApiVersion} is needed (Docker 20.10)`);
  return compare(oldest, oldestApiVersion) > 0 ? oldest : oldestApiVersion;
}

/** Whether a refusal is about the version: the engine was replaced since it was asked. */
export const isAboutVersion = (status: number, text: string): boolean => status === 400 && /client version \S+ is too (old|new)/.test(text);

const isVersion = (value: unknown): value is string => typeof value === 'string' && /^\d+\.\d+$/.test(value);

function compare(a: string, b: string): number {
  const [majorA = 0, minorA = 0] = a.split('.').map(Number);
  const [majorB = 0, minorB = 0] = b.split('.').map(Number);
  return majorA - majorB || minorA - minorB;
}
