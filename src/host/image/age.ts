/** The age at which an image counts as outdated. Debian publishes security fixes every week. */
export const oldAfterDays = 30;

export const daysSince = (made: Date): number => Math.floor((Date.now() - made.getTime()) / 86_400_000);
