import { expect, test } from 'vitest';
import { encodeCommand, onBehalfOf, type SessionHeader } from '../../../commands/encoding.ts';
import type { Command } from '../../../commands/table.ts';
import { CoreError } from '../../../protocol/errors.ts';
import { Bench, put } from '../machine.fixture.ts';

/** Creates `ann` and `bob`, both with the `root` role. Sessions have owners from protocol version 4. */
function withUsers(version = 4): Bench {
  const bench = new Bench();
  const nothing = { kind: 'users', user: '', role: '', secret: 'x' } as const;
  bench.do({ kind: 'common-version', version, members: [] });
  for (const user of ['root', 'ann', 'bob']) {
    bench.do({ ...nothing, action: 'add-user', user });
    bench.do({ ...nothing, action: 'grant-role', user, role: 'root' });
  }
  return bench;
}

const enable = (bench: Bench): void => {
  bench.do({ kind: 'users', user: '', role: '', secret: 'x', action: 'enable' });
};

/** Returns the response or the error code. */
function as(bench: Bench, name: string | undefined, command: Command, header?: SessionHeader): unknown {
  const encoded = encodeCommand(command, header);
  const generation = bench.machine.users.user(name ?? '')?.generation ?? 0;
  const signed = name === undefined ? encoded : onBehalfOf({ name, generation }, encoded);
  const { value } = bench.applyEncoded(signed)[0]!;
  return value instanceof CoreError ? value.code : value;
}

const open = (bench: Bench, name: string | undefined): number =>
  (as(bench, name, { kind: 'session-open' }) as { session: number }).session;
const first = (session: number): SessionHeader => ({ session, sequence: 1, acknowledgedBelow: 1 });

test('other users cannot read a session’s responses, use its sequence numbers or end it', () => {
  const bench = withUsers();
  enable(bench);
  const session = open(bench, 'ann');
  const answer = as(bench, 'ann', put('a', 'secret'), first(session));
  expect(answer).toMatchObject({ kind: 'put' });
  for (const stranger of ['bob', undefined]) {
    expect(as(bench, stranger, put('a', 'secret'), first(session))).toBe('session-expired');
    expect(as(bench, stranger, put('a', 'other'), { ...first(session), sequence: 2 })).toBe('session-expired');
  }
  expect(as(bench, 'ann', put('a', 'secret'), first(session))).toEqual(answer);
  expect(bench.kv('a')!.version).toBe(1);
});

test('only the owner and root can close a session', () => {
  const bench = withUsers();
  bench.do({ kind: 'users', user: 'bob', role: 'root', secret: '', action: 'revoke-role' });
  enable(bench);
  const session = open(bench, 'ann');
  expect(as(bench, 'bob', { kind: 'session-close', session })).toBe('permission-denied');
  expect(as(bench, 'ann', put('a'), first(session))).toMatchObject({ kind: 'put' });
  const other = open(bench, 'bob');
  expect(as(bench, 'bob', { kind: 'session-close', session: other })).toMatchObject({ kind: 'session' });
  expect(as(bench, 'root', { kind: 'session-close', session })).toMatchObject({ kind: 'session' });
});

test('a session opened before authentication was enabled belongs to the first user to use it', () => {
  const bench = withUsers();
  const session = open(bench, undefined);
  bench.do(put('a'), first(session));
  enable(bench);
  expect(as(bench, 'ann', put('a'), { ...first(session), sequence: 2 })).toMatchObject({ kind: 'put' });
  expect(as(bench, 'bob', put('a'), { ...first(session), sequence: 2 })).toBe('session-expired');
});

test('a new user does not inherit the sessions of a deleted user of the same name', () => {
  const bench = withUsers();
  enable(bench);
  const session = open(bench, 'ann');
  const nothing = { kind: 'users', user: 'ann', role: 'root', secret: 'x' } as const;
  for (const action of ['delete-user', 'add-user', 'grant-role'] as const) as(bench, 'root', { ...nothing, action });
  expect(as(bench, 'ann', put('a'), first(session))).toBe('session-expired');
});

test('snapshots include owners', async () => {
  const bench = withUsers();
  enable(bench);
  const session = open(bench, 'ann');
  const copy = new Bench();
  await copy.restore(await bench.snapshot());
  expect(as(copy, 'bob', put('a'), first(session))).toBe('session-expired');
  expect(as(copy, 'ann', put('a'), first(session))).toMatchObject({ kind: 'put' });
});

test('a cluster restored from a backup enforces owners from the start if the original did', async () => {
  const bench = withUsers();
  enable(bench);
  const chunks: Uint8Array[] = [];
  for await (const chunk of bench.machine.foundingSnapshot(1)) chunks.push(chunk.slice());
  const copy = new Bench();
  await copy.restore(chunks);
  const session = open(copy, 'ann');
  expect(as(copy, 'bob', put('a'), first(session))).toBe('session-expired');
});

test('sessions have no owners while a member may run a release without them', () => {
  const bench = withUsers(3);
  enable(bench);
  const session = open(bench, 'ann');
  expect(as(bench, 'bob', put('a'), first(session))).toMatchObject({ kind: 'put' });
});

test('rejects a truncated signature and stores nothing', () => {
  const bench = withUsers();
  enable(bench);
  const session = open(bench, 'ann');
  const whole = onBehalfOf({ name: 'ann', generation: 3 }, encodeCommand(put('a'), first(session)));
  const { value } = bench.applyEncoded(whole.slice(0, 5))[0]!;
  expect((value as CoreError).code).toBe('invalid-request');
  expect(as(bench, 'ann', put('a'), first(session))).toMatchObject({ kind: 'put' });
});
