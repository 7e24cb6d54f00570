/** Generates random requests to etcd's Auth service, over a few users, roles and ranges. */

import * as fc from 'fast-check';
import {
  AUTH_DISABLE,
  AUTH_ENABLE,
  AUTHENTICATE,
  ROLE_ADD,
  ROLE_DELETE,
  ROLE_GET,
  ROLE_GRANT_PERMISSION,
  ROLE_LIST,
  ROLE_REVOKE_PERMISSION,
  USER_ADD,
  USER_CHANGE_PASSWORD,
  USER_DELETE,
  USER_GET,
  USER_GRANT_ROLE,
  USER_LIST,
  USER_REVOKE_ROLE,
} from '../../../../bench/etcd-client/index.ts';
import type { Operation } from './operations.fixture.ts';
import { ROOT_PASSWORD } from './pair.fixture.ts';

export const PASSWORDS: Readonly<Record<string, string>> = { root: ROOT_PASSWORD, ann: 'a', bob: 'b' };

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const user = fc.oneof(
  { weight: 8, arbitrary: fc.constantFrom('ann', 'bob', 'ann', 'bob', 'root') },
  { weight: 1, arbitrary: fc.constantFrom('nobody', '') },
);
const role = fc.oneof(
  { weight: 8, arbitrary: fc.constantFrom('r1', 'r2') },
  { weight: 1, arbitrary: fc.constantFrom('none', '', 'root') },
);
const range = fc
  .constantFrom(
    ...[
      ['a', ''],
      ['b', ''],
      ['a', 'c'],
      ['b', 'd'],
      ['c', 'e'],
      ['a', 'e'],
      ['c', '\0'],
      ['\0', '\0'],
      ['', ''],
    ],
    ...[
      ['c', 'a'],
      ['b', 'b'],
      ['a', 'b'],
      ['b', 'c'],
    ],
  )
  .map(([key, rangeEnd]) => ({ key: bytes(key!), rangeEnd: bytes(rangeEnd!) }));
const permission = fc
  .record({
    permType: fc.oneof(
      { weight: 20, arbitrary: fc.integer({ min: 0, max: 2 }) },
      { weight: 1, arbitrary: fc.constant(3) },
    ),
    range,
  })
  .map(({ permType, range: where }) => ({ permType, ...where }));

const of = (method: Operation['method'], request: fc.Arbitrary<object>): fc.Arbitrary<Operation> =>
  request.map((one) => ({ method, request: () => one }));
const nothing = fc.constant({});

export const userOperation: fc.Arbitrary<Operation> = fc.oneof(
  { weight: 1, arbitrary: of(AUTH_ENABLE, nothing) },
  { weight: 1, arbitrary: of(AUTH_DISABLE, nothing) },
  {
    weight: 3,
    arbitrary: of(
      USER_ADD,
      fc
        .record({
          name: user,
          options: fc.constantFrom(undefined, undefined, { noPassword: false }, { noPassword: true }),
        })
        .map(({ name, options }) => ({ name, password: PASSWORDS[name] ?? '', options })),
    ),
  },
  { weight: 3, arbitrary: of(USER_GET, fc.record({ name: user })) },
  { weight: 2, arbitrary: of(USER_LIST, nothing) },
  { weight: 1, arbitrary: of(USER_DELETE, fc.record({ name: user })) },
  {
    weight: 2,
    arbitrary: of(
      USER_CHANGE_PASSWORD,
      user.map((name) => ({ name, password: PASSWORDS[name] ?? '' })),
    ),
  },
  { weight: 4, arbitrary: of(USER_GRANT_ROLE, fc.record({ user, role })) },
  { weight: 3, arbitrary: of(USER_REVOKE_ROLE, fc.record({ name: user, role })) },
  {
    weight: 3,
    arbitrary: of(
      ROLE_ADD,
      role.map((name) => ({ name })),
    ),
  },
  { weight: 4, arbitrary: of(ROLE_GET, fc.record({ role })) },
  { weight: 2, arbitrary: of(ROLE_LIST, nothing) },
  { weight: 1, arbitrary: of(ROLE_DELETE, fc.record({ role })) },
  { weight: 8, arbitrary: of(ROLE_GRANT_PERMISSION, fc.record({ name: role, perm: permission })) },
  {
    weight: 4,
    arbitrary: of(
      ROLE_REVOKE_PERMISSION,
      fc.record({ role, range }).map(({ role: name, range: where }) => ({ role: name, ...where })),
    ),
  },
  { weight: 1, arbitrary: of(AUTHENTICATE, fc.record({ name: user, password: fc.constantFrom('wrong', '') })) },
);

const step = (method: Operation['method'], request: object): Operation => ({ method, request: () => request });

/** Creates three users, grants one of them some permissions, and enables authentication. */
export const SETUP: readonly Operation[] = [
  ...['root', 'ann', 'bob'].map((name) => step(USER_ADD, { name, password: PASSWORDS[name], options: undefined })),
  step(USER_GRANT_ROLE, { user: 'root', role: 'root' }),
  step(ROLE_ADD, { name: 'r1' }),
  step(ROLE_GRANT_PERMISSION, { name: 'r1', perm: { permType: 2, key: bytes('a'), rangeEnd: bytes('c') } }),
  step(USER_GRANT_ROLE, { user: 'ann', role: 'r1' }),
  step(AUTH_ENABLE, {}),
];
