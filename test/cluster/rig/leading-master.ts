import type { LocalCluster } from '../../../src/modes/local/description.ts';

/** The leading master's URL. `fetch` would drop the credentials if it followed the redirect to another port. */
export async function leadingMaster({ masters: [master] }: LocalCluster): Promise<string> {
  const { headers } = await fetch(`${master}/redirect`, { redirect: 'manual' });
  return `http:${headers.get('location')}`;
}
