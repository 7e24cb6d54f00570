import { type Caller, coreError, type UserChange } from '@quorate/cluster/core';
import { type Command, encodeBatch, encodeCommand, onBehalfOf, type SessionHeader } from '@quorate/cluster/core/codec';
import { beforeEach, describe, expect, test } from 'vitest';
import { markedValue } from '../oracle/marks.ts';
import { hashOf } from '../users/fake-passwords.ts';
import { ROOT, userOf } from '../users/logins.ts';
import { PermissionCheck } from './permission-check.ts';
import { RevisionCheck } from './revision-check.ts';
import { bytes, putAnswer, TestHistory } from './test-history.fixture.ts';

const permission = { access: 'read-write', key: bytes('k'), rangeEnd: bytes('l') } as const;
/** The credentials of client `c1` in a run with one user. */
const { user, password } = userOf(1);
const ALL = { from: 'k', to: 'l', revision: 0, weak: false };

/** A log with authentication enabled, in which one user may read and write the keys that start with `k`. */
class WithUsers extends TestHistory {
  readonly check: PermissionCheck = new PermissionCheck(1, this.reference, this.violations, () => {});
  readonly revisions: RevisionCheck = new RevisionCheck(this.reference, this.operations, this.violations);
  readonly #root: Caller = { name: ROOT.user, generation: 2 };

  constructor() {
    super();
    this.commit({ kind: 'common-version', version: 3, members: [] });
    this.change({ action: 'add-user', ...ROOT });
    this.change({ action: 'grant-role', user: ROOT.user, role: 'root' });
    this.change({ action: 'add-user', user, password });
    this.change({ action: 'add-role', role: 'r' });
    this.change({ action: 'permit', role: 'r', permission });
    this.change({ action: 'grant-role', user, role: 'r' });
    this.change({ action: 'enable' });
  }

  /** The generation of the user's password. */
  generation = 4;

  change({ action, user: name = '', role = '', password: secret, permission: changed }: UserChange): void {
    const hash = secret === undefined ? '' : hashOf(secret);
    this.commitFor(this.#root, { kind: 'users', action, user: name, role, secret: hash, permission: changed });
  }

  commitFor(caller: Caller, command: Command, header?: SessionHeader): void {
    this.reference.apply(encodeBatch([onBehalfOf(caller, encodeCommand(command, header))]));
  }

  /** Commits a put with this mark as the given user, and returns its call. */
  putFor(name: string, key: string, mark: number): ReturnType<TestHistory['begin']> {
    const command = { kind: 'put', key: bytes(key), value: bytes(markedValue(mark)) } as const;
    this.commitFor({ name, generation: this.generation }, command);
    return this.begin(`put ${key}`, mark);
  }

  answer(recorded: ReturnType<TestHistory['begin']>): void {
    const { revision } = this.reference;
    this.revisions.writeAnswered(recorded, putAnswer(revision), { position: 0, revision: 0 });
    this.check.writeAnswered(recorded);
  }
}

let log: WithUsers;
beforeEach(() => {
  log = new WithUsers();
});

describe('a write', () => {
  test('may succeed if it was permitted at its log position', () => {
    log.answer(log.putFor(user, 'k1', 1));
    log.change({ action: 'revoke-role', user, role: 'r' });
    expect(log.found).toEqual([]);
  });

  test('must not succeed if it was forbidden at its log position', () => {
    log.change({ action: 'revoke-role', user, role: 'r' });
    log.answer(log.putFor(user, 'k1', 1));
    expect(log.found).toEqual(['permissions']);
  });

  test('must not succeed after the password was changed', () => {
    log.change({ action: 'change-password', user, password });
    log.answer(log.putFor(user, 'k1', 1));
    expect(log.found).toEqual(['permissions']);
  });

  test('must be executed as the user who sent it', () => {
    log.generation = 2;
    log.answer(log.putFor(ROOT.user, 'k1', 1));
    expect(log.found).toEqual(['permissions']);
  });

  test('may be denied only if it was forbidden', () => {
    const denied = coreError('permission-denied');
    log.check.writeRefused(log.putFor(user, 'other', 1), denied);
    expect(log.found).toEqual([]);
    log.check.writeRefused(log.putFor(user, 'k1', 2), denied);
    expect(log.found).toEqual(['permissions']);
  });
});

describe('a read', () => {
  const read = (revision = log.reference.revision, floor = log.revisions.floor()): void =>
    log.check.readAnswered(log.begin('range k'), ALL, revision, floor);

  test('may succeed if it was permitted at some point during its revision', () => {
    log.change({ action: 'forbid', role: 'r', permission });
    read();
    log.putFor(user, 'k1', 1);
    expect(log.found).toEqual([]);
  });

  test('must not succeed at a revision after the permission was revoked', () => {
    log.change({ action: 'forbid', role: 'r', permission });
    log.commitFor({ name: ROOT.user, generation: 2 }, { kind: 'put', key: bytes('k1'), value: bytes('x') });
    read();
    expect(log.found).toEqual(['permissions']);
  });

  test('must not succeed if the revocation was acknowledged before the call', () => {
    log.change({ action: 'forbid', role: 'r', permission });
    log.revisions.acknowledged(log.reference.users.positionOf({ action: 'forbid', role: 'r' }, 0)!);
    read();
    expect(log.found).toEqual(['permissions']);
  });

  test('must not be denied if it was permitted throughout', () => {
    const floor = { position: log.reference.position, revision: 1 };
    log.check.readRefused(log.begin('range k'), ALL, floor, coreError('permission-denied'));
    expect(log.found).toEqual(['permissions']);
  });

  test('of all keys requires permission for all keys', () => {
    log.check.readAnswered(log.begin('range'), { ...ALL, to: '\0' }, 1, {
      position: log.reference.position,
      revision: 1,
    });
    expect(log.found).toEqual(['permissions']);
  });
});

describe('a watch', () => {
  const watched = { name: 'w', from: 'k', to: 'l', previous: false, without: undefined } as const;
  const event = { type: 'put', kv: { key: bytes('k1') } } as never;

  test('may receive events from before its user lost permission, but not from after', () => {
    log.putFor(user, 'k1', 1);
    log.check.eventsReceived('c1', watched, { revision: log.reference.revision, events: [event] });
    log.change({ action: 'delete-user', user });
    expect(log.found).toEqual([]);
    log.commitFor({ name: ROOT.user, generation: 2 }, { kind: 'put', key: bytes('k1'), value: bytes('x') });
    log.check.eventsReceived('c1', watched, { revision: log.reference.revision, events: [event] });
    expect(log.found).toEqual(['permissions']);
  });
});

test('a session belongs to one user and is closed when that user is deleted', () => {
  log.commit({ kind: 'common-version', version: 4, members: [] });
  const [his, root] = [
    { name: user, generation: 4 },
    { name: ROOT.user, generation: 2 },
  ];
  log.commitFor(his, { kind: 'session-open' });
  const session = log.reference.position;
  const put = (caller: Caller, mark: number): boolean => {
    const command = { kind: 'put', key: bytes('k1'), value: bytes(markedValue(mark)) } as const;
    log.commitFor(caller, command, { session, sequence: mark, acknowledgedBelow: 1 });
    return log.reference.applied(mark) !== undefined;
  };
  expect([put(his, 1), put(root, 2)]).toEqual([true, false]);
  log.change({ action: 'delete-user', user });
  log.change({ action: 'add-user', user, password });
  expect(put({ name: user, generation: 10 }, 3)).toBe(false);
});

test('everything is permitted while authentication is disabled', () => {
  log.change({ action: 'delete-user', user });
  log.change({ action: 'disable' });
  log.put('other', 1);
  log.check.readAnswered(log.begin('range'), { ...ALL, to: '\0' }, log.reference.revision, log.revisions.floor());
  expect(log.found).toEqual([]);
});
