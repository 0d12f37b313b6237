/** Who may use single sign-on. A rule is `EMAIL`, `@DOMAIN` or `group:NAME`, whose name may be percent-encoded. */

export interface AllowList {
  readonly editors: readonly string[];
  readonly viewers: readonly string[];
}

const groupPrefix = 'group:';

/** `null` unless the rule is a valid one for a group. */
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

/**
 * The highest role that a rule gives; `null` if none matches. A domain does not include its subdomains.
 *
 * @param email verified, and in lower case
 */
export function allowedRole({ editors, viewers }: AllowList, email: string, groups: readonly string[]): 'editor' | 'viewer' | null {
  const matches = (rule: string): boolean => {
    const group = groupOf(rule);
    if (group !== null) return groups.includes(group);
    return rule.startsWith('@') ? email.endsWith(rule.toLowerCase()) : email === rule.toLowerCase();
  };
  return editors.some(matches) ? 'editor' : viewers.some(matches) ? 'viewer' : null;
}
