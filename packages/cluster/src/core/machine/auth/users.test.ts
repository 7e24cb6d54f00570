import { describe, expect, test } from 'vitest';
import { CLUSTER_CALLER, encodeBatch, encodeCommand, onBehalfOf } from '../../../commands/encoding.ts';
import type { Command } from '../../../commands/table.ts';
import { CoreError } from '../../../protocol/errors.ts';
import type { Access, Caller, Permission, UserAction, UsersCommand } from '../../../protocol/users.ts';
import { Bench, bytes, del, get, put, txn, when } from '../machine.fixture.ts';

const change = (action: UserAction, more: Partial<UsersCommand> = {}): UsersCommand => ({
  kind: 'users',
  action,
  user: '',
  role: '',
  secret: '',
  ...more,
});
const permission = (access: Access, key: string, end?: string): Permission => ({
  access,
  key: bytes(key),
  rangeEnd: end === undefined ? undefined : bytes(end),
});

/** Creates `root`, and `ann` with one role that has the given permissions. */
function withUsers(...permissions: readonly Permission[]): Bench {
  const bench = new Bench();
  bench.do({ kind: 'common-version', version: 3, members: [] });
  bench.do(change('add-user', { user: 'root', secret: 'hash' }));
  bench.do(change('grant-role', { user: 'root', role: 'root' }));
  bench.do(change('add-user', { user: 'ann', secret: 'hash' }));
  bench.do(change('add-role', { role: 'some' }));
  bench.do(change('grant-role', { user: 'ann', role: 'some' }));
  for (const one of permissions) bench.do(change('permit', { role: 'some', permission: one }));
  bench.do(change('enable', { secret: 'secret' }));
  return bench;
}

const callerOf = (bench: Bench, name: string): Caller => ({
  name,
  generation: bench.machine.users.user(name)?.generation ?? 0,
});

/** Returns `ok` or the error code. */
function outcome(bench: Bench, command: Command, caller?: Caller): string {
  const encoded = encodeCommand(command);
  const [reply] = bench.applyEntry(encodeBatch([caller === undefined ? encoded : onBehalfOf(caller, encoded)]));
  const { value } = reply!;
  return value instanceof CoreError ? value.code : 'ok';
}

describe('with authentication enabled', () => {
  test('rejects anonymous commands, except internal ones', () => {
    const bench = withUsers();
    expect(outcome(bench, put('a'))).toBe('user-empty');
    expect(outcome(bench, change('disable'))).toBe('user-empty');
    expect(outcome(bench, { kind: 'lease-epoch', term: 1 })).toBe('ok');
    expect(outcome(bench, { kind: 'compact', revision: 1 }, CLUSTER_CALLER)).toBe('ok');
  });

  test('root may do everything, and other users what their roles permit', () => {
    const bench = withUsers(permission('read', 'r', 's'), permission('write', 'w', 'x'), permission('read-write', 'b'));
    const [root, ann] = [callerOf(bench, 'root'), callerOf(bench, 'ann')];
    expect(outcome(bench, put('anything'), root)).toBe('ok');
    expect(outcome(bench, put('w1'), ann)).toBe('ok');
    expect(outcome(bench, put('r1'), ann)).toBe('permission-denied');
    expect(outcome(bench, put('w1', '', { prevKv: true }), ann)).toBe('permission-denied');
    expect(outcome(bench, put('b', '', { prevKv: true }), ann)).toBe('ok');
    expect(outcome(bench, del('w', 'x'), ann)).toBe('ok');
    expect(outcome(bench, del('w', 'y'), ann)).toBe('permission-denied');
    expect(outcome(bench, { kind: 'add', key: bytes('w1'), by: 1 }, ann)).toBe('permission-denied');
    expect(outcome(bench, change('disable'), ann)).toBe('permission-denied');
    expect(outcome(bench, { kind: 'alarm', action: 'activate', alarm: 'corrupt', memberId: 1 }, ann)).toBe(
      'permission-denied',
    );
  });

  test('rejects a transaction for any forbidden operation, even in the branch that is not taken', () => {
    const bench = withUsers(permission('read', 'r'), permission('write', 'w'));
    const ann = callerOf(bench, 'ann');
    const may = (...parts: Parameters<typeof txn>): string => outcome(bench, txn(...parts), ann);
    expect(may([when('r', 'version', 'equal', 0)], [put('w')], [get('r')])).toBe('ok');
    expect(may([when('x', 'version', 'equal', 0)], [])).toBe('permission-denied');
    expect(may([], [], [get('w')])).toBe('permission-denied');
    expect(may([], [txn([], [put('r')])])).toBe('permission-denied');
  });

  test('revoking or using a lease requires write permission on all its keys', () => {
    const bench = withUsers(permission('write', 'w'));
    const [root, ann] = [callerOf(bench, 'root'), callerOf(bench, 'ann')];
    expect(outcome(bench, { kind: 'lease-grant', id: 5, ttlSeconds: 60 }, ann)).toBe('ok');
    expect(outcome(bench, put('secret', '', { lease: 5 }), root)).toBe('ok');
    expect(outcome(bench, put('w', '', { lease: 5 }), ann)).toBe('permission-denied');
    expect(outcome(bench, { kind: 'lease-revoke', id: 5 }, ann)).toBe('permission-denied');
    expect(outcome(bench, { kind: 'lease-revoke', id: 5 }, root)).toBe('ok');
  });

  test('changing the password or recreating the user invalidates earlier logins', () => {
    const bench = withUsers(permission('write', 'w'));
    const before = callerOf(bench, 'ann');
    const root = callerOf(bench, 'root');
    expect(outcome(bench, change('change-password', { user: 'ann', secret: 'other' }), root)).toBe('ok');
    expect(outcome(bench, put('w'), before)).toBe('invalid-token');
    const between = callerOf(bench, 'ann');
    expect(outcome(bench, put('w'), between)).toBe('ok');
    expect(outcome(bench, change('delete-user', { user: 'ann' }), root)).toBe('ok');
    expect(outcome(bench, put('w'), between)).toBe('invalid-token');
    expect(outcome(bench, change('add-user', { user: 'ann', secret: 'hash' }), root)).toBe('ok');
    expect(outcome(bench, put('w'), between)).toBe('invalid-token');
  });

  test('root cannot be removed', () => {
    const bench = withUsers();
    const root = callerOf(bench, 'root');
    expect(outcome(bench, change('delete-user', { user: 'root' }), root)).toBe('root-needed');
    expect(outcome(bench, change('revoke-role', { user: 'root', role: 'root' }), root)).toBe('root-needed');
    expect(outcome(bench, change('delete-role', { role: 'root' }), root)).toBe('root-needed');
  });

  test('a session retry returns the original response, even if permissions have changed', () => {
    const bench = withUsers(permission('write', 'w'));
    const { session } = bench.do<'session'>({ kind: 'session-open' });
    const header = { session, sequence: 7, acknowledgedBelow: 7 };
    const command = onBehalfOf(callerOf(bench, 'ann'), encodeCommand(put('w'), header));
    const first = bench.applyEncoded(command)[0]!.value;
    expect(first).toMatchObject({ kind: 'put', revision: 2 });
    outcome(bench, change('forbid', { role: 'some', permission: permission('write', 'w') }), callerOf(bench, 'root'));
    expect(bench.applyEncoded(command)[0]!.value).toEqual(first);
  });
});

test('signed commands run normally after authentication is disabled', () => {
  const bench = withUsers();
  const ann = callerOf(bench, 'ann');
  expect(outcome(bench, change('disable'), callerOf(bench, 'root'))).toBe('ok');
  expect(outcome(bench, put('a'), ann)).toBe('ok');
  expect(outcome(bench, put('a'))).toBe('ok');
});

test('user and role errors use etcd’s messages', () => {
  const bench = new Bench();
  bench.do({ kind: 'common-version', version: 3, members: [] });
  expect(outcome(bench, change('enable'))).toBe('no-root-user');
  expect(outcome(bench, change('add-user', { user: 'root' }))).toBe('ok');
  expect(outcome(bench, change('enable'))).toBe('no-root-role');
  expect(outcome(bench, change('add-user'))).toBe('user-empty');
  expect(outcome(bench, change('add-user', { user: 'root' }))).toBe('user-exists');
  expect(outcome(bench, change('grant-role', { user: 'root', role: 'none' }))).toBe('role-not-found');
  expect(outcome(bench, change('grant-role', { user: 'none', role: 'none' }))).toBe('user-not-found');
  expect(outcome(bench, change('revoke-role', { user: 'root', role: 'none' }))).toBe('role-not-granted');
  expect(outcome(bench, change('add-role'))).toBe('role-empty');
  expect(outcome(bench, change('add-role', { role: 'some' }))).toBe('ok');
  expect(outcome(bench, change('add-role', { role: 'some' }))).toBe('role-exists');
  expect(outcome(bench, change('forbid', { role: 'some', permission: permission('read', 'a') }))).toBe(
    'permission-not-granted',
  );
  expect(outcome(bench, change('delete-role', { role: 'none' }))).toBe('role-not-found');
});

test('snapshots include users, and omit the section if there never were any', async () => {
  const bench = withUsers(permission('read', 'r', 's'));
  const copy = new Bench();
  await copy.restore(await bench.snapshot());
  expect(copy.machine.users.users).toEqual(bench.machine.users.users);
  expect(copy.machine.users.role('some')).toEqual(bench.machine.users.role('some'));
  expect(outcome(copy, put('a'))).toBe('user-empty');
  expect(await copy.snapshot()).not.toEqual(await bench.snapshot());
  expect(new Bench().machine.users.isUnused).toBe(true);
});
