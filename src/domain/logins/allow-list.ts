/** Who may use single sign-on. A rule is `EMAIL`, `@DOMAIN` or `group:NAME`, whose name may be percent-encoded. */

export interface AllowList {
  readonly editors: readonly string[];
  readonly viewers: readonly string[];
  /** Whether group rules also admit users without a verified email. */
  readonly allowsUnverified?: boolean | undefined;
}

const groupPrefix = 'group:';

/** Returns the group that a rule names; `null` unless it is a valid group rule. */
function groupOf(rule: string): string | null {
  try {
    return rule.startsWith(groupPrefix) ? decodeURIComponent(rule.slice(groupPrefix.length)) || null : null;
  } catch {
    return null;
  }
}

export const isRule = (text: string): boolean => groupOf(text) !== null || /^(\w[\w.+'-]*)?@[A-Za-z0-9][A-Za-z0-9.-]*$/.test(text);

export const listedGroups = ({ editors, viewers }: AllowList): readonly string[] =>
  [...editors, ...viewers].flatMap((rule) => groupOf(rule) ?? []);

/** The limit of what a provider vouches for: `address` proves no membership of the email's domain, and `none` not even the address. */
type EmailProof = 'address' | 'none';

export interface Membership {
  readonly groups: readonly string[];
  /** Absent if the email is fully verified. */
  readonly proof?: EmailProof | undefined;
}

/**
 * Returns the highest role that a rule gives; `null` if none matches. A domain does not include its subdomains.
 *
 * @param email in lower case
 */
export function allowedRole(list: AllowList, email: string, { groups, proof }: Membership): 'editor' | 'viewer' | null {
  if (proof === 'none' && list.allowsUnverified !== true) return null;
  const matches = (rule: string): boolean => {
    const group = groupOf(rule);
    if (group !== null) return groups.includes(group);
    if (rule.startsWith('@')) return proof === undefined && email.endsWith(rule.toLowerCase());
    return proof !== 'none' && email === rule.toLowerCase();
  };
  return list.editors.some(matches) ? 'editor' : list.viewers.some(matches) ? 'viewer' : null;
}
