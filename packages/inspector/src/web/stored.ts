/** The page shows a recording from the server's archive, in place of the live feed, if its URL has `?recording=ID`. */

/** `null` if the page shows the server's own feed. */
export const storedId: string | null = new URLSearchParams(location.search).get('recording');

/** The URL of a resource of the feed that the page shows, such as `feed` or `recording`. */
export function feedUrl(path: string): URL {
  const url = new URL(path, location.href);
  if (storedId !== null) url.searchParams.set('recording', storedId);
  return url;
}

/** A link to a stored recording. */
export const linkToStored = (id: string): string => `?${new URLSearchParams({ recording: id })}`;
