import { describe, expect, test } from 'vitest';
import { LockCheck } from './lock-check.ts';
import { TestHistory } from './test-history.fixture.ts';

function withLine(): { history: TestHistory; check: LockCheck; first: number; second: number } {
  const history = new TestHistory();
  const check = new LockCheck('lock', history.reference, history.violations);
  return { history, check, first: history.put('lock/a', 1), second: history.put('lock/b', 2) };
}

describe('a client that acquires the lock', () => {
  test('passes if it is first in the queue', () => {
    const { history, check, first } = withLine();
    check.acquired('locker1', first);
    expect(history.found).toEqual([]);
  });

  test('is reported if another client is ahead of it', () => {
    const { history, check, second } = withLine();
    check.acquired('locker2', second);
    expect(history.found).toEqual(['lock']);
  });

  test('passes if the client ahead of it has left', () => {
    const { history, check, second } = withLine();
    history.commit({ kind: 'delete-range', key: new TextEncoder().encode('lock/a') });
    check.acquired('locker2', second);
    expect(history.found).toEqual([]);
  });
});

describe('guarded writes', () => {
  test('pass in token order', () => {
    const { history, check, first, second } = withLine();
    for (const [mark, token] of [
      [3, first],
      [4, first],
      [5, second],
    ] as const) {
      check.writes(mark, token);
      history.put('guarded', mark);
    }
    check.checkTokenOrder();
    expect(history.found).toEqual([]);
  });

  test('are reported if made by a former holder', () => {
    const { history, check, first, second } = withLine();
    check.writes(3, second);
    check.writes(4, first);
    history.put('guarded', 3);
    history.put('guarded', 4);
    check.checkTokenOrder();
    expect(history.found).toEqual(['fencing']);
  });

  test('count only if they were applied', () => {
    const { history, check, first, second } = withLine();
    check.writes(3, second);
    check.writes(4, first);
    history.put('guarded', 3);
    check.checkTokenOrder();
    expect(history.found).toEqual([]);
  });
});
