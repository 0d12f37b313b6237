/** The accounts of a cluster with logins. */
import { roles } from '../../domain/logins/state.ts';
import { route } from '../route.ts';
import * as s from '../schema.ts';

const name = s.string('A name or an email, in any case');
const role = s.oneOf(...roles);
const lifetimeMs = s.optional(
  s.raw<number>({ type: 'integer', minimum: 1_000, maximum: 30 * 86_400_000, description: 'Of the link; default: 3 days' }),
);
export const unconfirmed = s.described(s.array(s.string()), 'The gateways that have not confirmed the change within 5 s, as HOSTNAME:PORT');
const invitation = s.object({
  url: s.string('Sets the password, once; the login page if the user is not invited'),
  expiresAtMs: s.number(),
});
const pausedJobs = s.array(s.string());
const jobsError = s.described(s.nullable(s.string()), "Why the user's jobs may not be paused");

const user = s.object({
  name: s.string(),
  role: s.described(s.nullable(role), 'null if the allow-list or the provider no longer admits the user'),
  hasPassword: s.boolean(),
  hasSso: s.boolean(),
  isUnverified: s.optional(s.boolean('Present if the provider has not verified the name')),
  isInvited: s.boolean('Whether an unexpired link is unused'),
  tokens: s.array(s.object({ name: s.string(), role, expiresAtMs: s.number() })),
});

export type User = s.Infer<typeof user>;

export const listUsers = route({
  id: 'listUsers',
  method: 'GET',
  path: '/v1/users',
  summary: 'List the users, and the names that were removed',
  response: s.object({ users: s.array(user), removed: s.array(s.string()) }),
});

export const addUser = route({
  id: 'addUser',
  method: 'POST',
  path: '/v1/users/add',
  summary: 'Add a user, who sets a password at the returned link',
  request: s.object({ name, role, lifetimeMs, isLocal: s.optional(s.boolean('Exempt a user of single sign-on from its rules')) }),
  response: s.object({ user, invitation, isLocal: s.optional(s.boolean('false if the rules of single sign-on apply')), unconfirmed }),
});

export const setUserRole = route({
  id: 'setUserRole',
  method: 'POST',
  path: '/v1/users/set-role',
  summary: "Change a user's role, and close the user's connections; a viewer's jobs are paused",
  request: s.object({ name, role }),
  response: s.object({ user, unconfirmed, pausedJobs: s.optional(pausedJobs), jobsError: s.optional(jobsError) }),
});

export const resetUser = route({
  id: 'resetUser',
  method: 'POST',
  path: '/v1/users/reset',
  summary: "Revoke a user's password, sessions and tokens; a user that an operator added gets a new link",
  request: s.object({ name, lifetimeMs }),
  response: s.object({ user, invitation: s.nullable(invitation), unconfirmed }),
});

export const removeUser = route({
  id: 'removeUser',
  method: 'POST',
  path: '/v1/users/remove',
  summary: 'Remove a user, also from single sign-on; can be repeated',
  request: s.object({ name }),
  response: s.object({
    removed: s.string(),
    hadAccount: s.boolean(),
    unconfirmed,
    kernels: s.described(
      s.array(s.object({ id: s.string(), notebook: s.nullable(s.string()), busy: s.boolean(), container: s.nullable(s.string()) })),
      'All running kernels, because the user may have started code in any',
    ),
    pausedJobs,
    jobsError,
  }),
});

export const forgetGateway = route({
  id: 'forgetGateway',
  method: 'POST',
  path: '/v1/users/forget-gateway',
  summary: 'Stop waiting for the confirmations of a gateway that is gone for good',
  request: s.object({ gateway: s.string('HOSTNAME:PORT') }),
  response: s.object({ forgotten: s.string() }),
});
