import type { RigDescription } from '../../src/targets/local/description.ts';

/** Its URL: `fetch` follows a redirect from one port to another without the principal and its secret. */
export async function leadingMaster({ masters: [master] }: RigDescription): Promise<string> {
  const { headers } = await fetch(`${master}/redirect`, { redirect: 'manual' });
  return `http:${headers.get('location')}`;
}
