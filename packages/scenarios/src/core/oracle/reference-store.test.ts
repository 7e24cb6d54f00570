import { describe, expect, test } from 'vitest';
import { bytes, TestHistory } from '../checks/test-history.fixture.ts';
import { markedValue } from './marks.ts';

const put = (key: string, mark: number) => ({ kind: 'put', key: bytes(key), value: bytes(markedValue(mark)) }) as const;

describe('a command with a session', () => {
  /** Opens a session. Its id is the log position of the opening command. */
  function opened(): { history: TestHistory; session: number } {
    const history = new TestHistory();
    history.commit({ kind: 'session-open' });
    return { history, session: history.reference.position };
  }

  test('is applied once, however often it is retried', () => {
    const { history, session } = opened();
    for (let i = 0; i < 3; i++) history.commit(put('k', 1), { session, sequence: 1, acknowledgedBelow: 1 });
    expect(history.reference.revision).toBe(2);
    expect([history.twice, history.repetitions]).toEqual([[], 2]);
  });

  test('is not applied after the client has acknowledged its response', () => {
    const { history, session } = opened();
    history.commit(put('k', 2), { session, sequence: 2, acknowledgedBelow: 2 });
    history.commit(put('k', 1), { session, sequence: 1, acknowledgedBelow: 1 });
    expect(history.reference.applied(1)).toBeUndefined();
    expect(history.reference.history.at('k')?.value).toBe('v2');
  });

  test('is not applied if the session is unknown', () => {
    const { history } = opened();
    history.commit(put('k', 1), { session: 99, sequence: 1, acknowledgedBelow: 1 });
    expect(history.reference.revision).toBe(1);
  });
});

test('a marked command that is applied twice is reported', () => {
  const history = new TestHistory();
  history.put('k', 1);
  history.put('k', 1);
  expect(history.twice).toEqual([1]);
});

test('a put with an unknown lease is rejected, and its mark may be retried', () => {
  const history = new TestHistory();
  history.put('k', 1, 77);
  expect(history.reference.applied(1)?.answer).toBeUndefined();
  history.put('k', 1);
  expect(history.twice).toEqual([]);
});

describe('a lease', () => {
  function leased(): TestHistory {
    const history = new TestHistory();
    history.commit({ kind: 'lease-grant', id: 7, ttlSeconds: 3 });
    history.put('k', 1, 7);
    return history;
  }

  test('deletes its keys when it is revoked', () => {
    const history = leased();
    history.commit({ kind: 'lease-revoke', id: 7 });
    expect(history.reference.history.at('k')).toBeUndefined();
    expect(history.expired).toEqual([]);
  });

  test('can be expired only by the leader of the current lease epoch', () => {
    const history = leased();
    history.commit({ kind: 'lease-epoch', term: 4 });
    history.commit({ kind: 'lease-revoke', id: 7, leaderTerm: 3 });
    expect(history.reference.history.at('k')?.lease).toBe(7);
    history.commit({ kind: 'lease-revoke', id: 7, leaderTerm: 4 });
    expect(history.expired).toEqual([{ id: 7, ttlSeconds: 3 }]);
    expect(history.reference.leases.size).toBe(0);
  });
});

test('a transaction creates one revision, or none if it changes nothing', () => {
  const history = new TestHistory();
  history.put('k', 1);
  const compare = [{ target: 'value', result: 'equal', key: bytes('k'), operand: bytes('v1') }] as const;
  history.commit({ kind: 'txn', compare, success: [put('a', 2), put('b', 2)], failure: [] });
  expect(history.reference.revision).toBe(3);
  expect(history.reference.applied(2)?.answer).toBe('revision 3: true put; put');
  history.commit({
    kind: 'txn',
    compare: [{ ...compare[0], operand: bytes('x') }],
    success: [put('c', 3)],
    failure: [],
  });
  expect(history.reference.revision).toBe(3);
});

test('add is applied only once all members support it', () => {
  const history = new TestHistory();
  const add = (by: number) => history.commit({ kind: 'add', key: bytes('sum'), by });
  add(1);
  history.commit({ kind: 'member-put', member: { id: 3, name: 'n3', peerAddress: 'n3:1', clientUrls: [] } });
  history.commit({ kind: 'common-version', version: 2, members: [1, 2] });
  add(2);
  expect(history.reference.history.at('sum')).toBeUndefined();
  history.commit({ kind: 'common-version', version: 2, members: [1, 2, 3] });
  add(3);
  add(4);
  expect(history.reference.history.at('sum')?.value).toBe('7');
  expect(history.reference.applied(4)?.answer).toBe('revision 3: sum 7');
});
