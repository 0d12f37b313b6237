/** The rules for names in mail. */

export const isDomain = (text: string): boolean => /^[\p{L}\p{N}-]+(\.[\p{L}\p{N}-]+)*$/u.test(text);

/** Whether a user may give this address. It excludes `%` and `!`, with which a relay could forward the mail to another domain. */
export const isRecipient = (text: string): boolean => text.length <= 254 && isDomain(/^[\w.+'=&-]+@(.*)$/.exec(text)?.[1] ?? '');

export const domainOf = (address: string): string => address.slice(address.lastIndexOf('@') + 1).toLowerCase();

/** Returns the name for EHLO. Relays refuse one that is not fully qualified, so the sender's domain replaces such a hostname. */
export const greetingOf = (hostname: string, from: string): string =>
  isDomain(hostname) && /\.(?!(local|localdomain|\d+)$)[^.]+$/i.test(hostname) ? hostname : domainOf(from);
