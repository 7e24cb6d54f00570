import type { StoredUsers } from '@quorate/cluster/core';
import { CoreMachine } from '@quorate/cluster/core/machine';
import { expect, test } from 'vitest';
import { fileOf, MemorySource } from '../bolt/bolt.fixture.ts';
import { BoltError } from '../bolt/errors.ts';
import { bucketOf } from './bucket-of.ts';
import { databaseFile } from './database-file.ts';
import { DatabaseReader } from './database-reader.ts';
import { usersBuckets } from './users-buckets.ts';

const bytes = (text: string): Buffer => Buffer.from(text);
const STORED: StoredUsers = {
  enabled: true,
  authRevision: 300,
  users: [
    { name: 'Zoë %41.1/x', hash: '$2a$10$hash', roles: ['a', 'b'] },
    { name: 'root', hash: '', roles: ['root'] },
  ],
  roles: [
    {
      name: 'a',
      permissions: [
        { access: 'read', key: bytes('a'), rangeEnd: bytes('b') },
        { access: 'read-write', key: bytes('a'), rangeEnd: bytes('') },
        { access: 'write', key: bytes('x'), rangeEnd: bytes('\0') },
      ],
    },
    { name: 'b', permissions: [] },
  ],
};

const sourceOf = (stored: StoredUsers): MemorySource => new MemorySource(fileOf(usersBuckets(stored)));
async function restored(stored: StoredUsers): Promise<CoreMachine> {
  const machine = new CoreMachine();
  await machine.restore(new DatabaseReader(sourceOf(stored)).snapshot());
  return machine;
}

test('users, roles and the authentication setting survive a round trip through etcd’s file', async () => {
  const machine = await restored(STORED);
  using view = machine.freeze();
  const parts = Array.from(databaseFile(view, []), (part) => Buffer.from(part.bytes));
  expect(new DatabaseReader(new MemorySource(Buffer.concat(parts.slice(0, -1)))).storedUsers).toEqual(STORED);
  // The version excludes members that lack support for users, long lease ids or sub-revisions.
  expect(machine.commonVersion).toBe(6);
});

test('a permission that grants nothing in etcd does not grant everything after import', async () => {
  const permissions = [{ access: 'read-write', key: bytes(''), rangeEnd: bytes('\0') }] as const;
  const machine = await restored({ ...STORED, roles: [{ name: 'a', permissions }, STORED.roles[1]!] });
  expect(machine.users.roles.find(({ name }) => name === 'a')?.permissions).toEqual([]);
});

test('the token secret is a password hash, or stays unset without authentication or a password', async () => {
  expect((await restored(STORED)).users.secret).toBe('$2a$10$hash');
  expect((await restored({ ...STORED, enabled: false })).users.secret).toBe('');
  const machine = await restored({ ...STORED, users: STORED.users.slice(1) });
  expect(machine.users.secret).toBe('');
  const refusal = machine.users.change({ kind: 'users', action: 'add-user', user: 'ann', role: '', secret: 'hers' });
  expect([refusal, machine.users.secret]).toEqual([undefined, 'hers']);
});

test('imports no users from an etcd without any, and keeps users whose auth revision is missing', async () => {
  const never = await restored({ enabled: false, authRevision: 1, users: [], roles: [] });
  expect([never.commonVersion, never.users.isUnused]).toEqual([6, true]);
  const uncounted = await restored({ ...STORED, authRevision: 0 });
  expect(uncounted.users.isUnused).toBe(false);
});

test('undecodable users are reported as corruption instead of skipped', () => {
  const refused = (bucket: string, value: readonly number[]) => () =>
    new DatabaseReader(new MemorySource(fileOf([bucketOf(bucket, [[bytes('x'), Buffer.from(value)]])])));
  expect(refused('authUsers', [0x12, 9])).toThrow(
    /^damaged at page \d+: x cannot be read: field at byte 2 claims 9 bytes/,
  );
  expect(refused('authRoles', [0x12, 2, 8, 7])).toThrow(/x cannot be read: permission type 7 is not known/);
  expect(refused('authUsers', [0x12, 9])).toThrow(BoltError);
});
