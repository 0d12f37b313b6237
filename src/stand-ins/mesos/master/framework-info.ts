/** Validation and capabilities of a FrameworkInfo. */
import type { Message } from '../../../protocols/mesos/codec.ts';
import { invalidId, invalidRole } from './names.ts';
import { valueOf } from './records.ts';

/** Mesos stores a duration as signed 64-bit nanoseconds. */
const maxDurationSeconds = 2 ** 63 / 1e9;

export function hasCapability(info: Message, name: string): boolean {
  return ((info['capabilities'] as { type?: string }[] | undefined) ?? []).some(({ type }) => type === name);
}

/** Returns the validation error, or `null` if the FrameworkInfo is valid. The checks are in the real master's order. */
export function validateFramework(
  info: Message,
  suppressedRoles: readonly string[],
  isCompleted: (frameworkId: string) => boolean,
): string | null {
  const id = valueOf(info['id']);
  const roles = rolesOf(info);
  const suppressed = suppressedRoles.find((role) => !roles.includes(role));
  const timeout = Number(info['failover_timeout'] ?? 0);
  return (
    validateRoles(info) ??
    (id === '' ? null : invalidId(id)) ??
    (suppressed === undefined ? null : `Suppressed role '${suppressed}' is not contained in the list of roles`) ??
    (isCompleted(id) ? 'Framework has been removed' : null) ??
    (Math.abs(timeout) < maxDurationSeconds ? null : `The framework failover_timeout (${formatCppDouble(timeout)}) is invalid`)
  );
}

/** Returns the error for a known framework's new FrameworkInfo, or `null` if the change is allowed. */
export function validateUpdate(before: Message | undefined, after: Message): string | null {
  return before === undefined || before['principal'] === after['principal'] ? null : "Changing framework's principal is not allowed.";
}

function rolesOf(info: Message): readonly string[] {
  return hasCapability(info, 'MULTI_ROLE') ? ((info['roles'] as string[] | undefined) ?? []) : [roleIn(info)];
}

const roleIn = (info: Message): string => (info['role'] as string | undefined) ?? '*';

function validateRoles(info: Message): string | null {
  const roles = (info['roles'] as string[] | undefined) ?? [];
  if (!hasCapability(info, 'MULTI_ROLE')) {
    if (roles.length > 0) return "'FrameworkInfo.roles' must not be set when the framework is not MULTI_ROLE capable";
    const error = invalidRole(roleIn(info));
    return error === null ? null : `'FrameworkInfo.role' is not a valid role: ${error}`;
  }
  if (info['role'] !== undefined) return "'FrameworkInfo.role' must not be set when the framework is MULTI_ROLE capable";
  const duplicates = [...new Set(roles.filter((role, k) => roles.indexOf(role) !== k))];
  if (duplicates.length > 0) return `'FrameworkInfo.roles' contains duplicate items: { ${duplicates.join(', ')} }`;
  const bad = roles.map(invalidRole).find((error) => error !== null) ?? null;
  return bad === null ? null : `'FrameworkInfo.roles' contains invalid role: ${bad}`;
}

/** Formats a large double as a C++ stream does: up to six significant digits, and at least two digits in the exponent. */
function formatCppDouble(value: number): string {
  const [, digits = '', sign = '', exponent = ''] = /^(.*?)\.?0*e([+-])(\d+)$/.exec(value.toExponential(5)) ?? [];
  return `${digits}e${sign}${exponent.padStart(2, '0')}`;
}
