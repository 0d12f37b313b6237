import type { Browser } from 'playwright-core';
import { token, type Fleet } from '../kernels/fleet.ts';

export interface World {
  readonly fleet: Fleet;
  readonly browser: Browser;
}

export const imagePackages = '/opt/jupyter/lib/python3.13/site-packages';

/** Requests a path of the serving Jupyter that is outside its /api. */
export const request = (fleet: Fleet, path: string): Promise<Response> =>
  fetch(`http://${fleet.host}${path}`, { headers: { authorization: `token ${token}`, connection: 'close' } });
