import { CoreError } from '@quorate/cluster/client';
import { describe, expect, test } from 'vitest';
import { markedValue } from '../oracle/marks.ts';
import type { Recorded } from '../workload/operation-log.ts';
import { checkLinearizability } from './linearizability.ts';
import { TestHistory } from './test-history.fixture.ts';

/** Records a history on the key `k`. Calls and returns happen in the order of the method calls. */
class Register {
  readonly history: TestHistory = new TestHistory();

  read(client: string): Recorded {
    return this.history.begin('get k', 0, [{ key: 'k', kind: 'read', value: undefined }], client);
  }

  found(read: Recorded, mark: number | undefined): void {
    read.values = [mark === undefined ? undefined : markedValue(mark)];
    this.history.operations.answered(read, 'revision 0: []');
  }

  write(client: string, mark: number): Recorded {
    return this.history.begin('put k', mark, [{ key: 'k', kind: 'write', value: markedValue(mark) }], client);
  }

  swap(client: string, from: number | undefined, mark: number): Recorded {
    const expected = from === undefined ? undefined : markedValue(from);
    const touch = { key: 'k', kind: 'compare-and-set', value: markedValue(mark), expected } as const;
    return this.history.begin('set k', mark, [touch], client);
  }

  /** Applies the operation now, at the next revision. */
  done(recorded: Recorded, succeeded = true): void {
    const revision = succeeded ? this.history.put('k', recorded.mark) : this.history.reference.revision;
    const what = recorded.touches[0]!.kind === 'write' ? 'put' : `${succeeded} put`;
    this.history.operations.answered(recorded, `revision ${revision}: ${what}`);
  }

  lost(recorded: Recorded): void {
    this.history.operations.failed(recorded, new CoreError('timed-out', 'no answer', { outcome: 'unknown' }));
  }

  judged(): string[] {
    const { operations, reference, violations } = this.history;
    checkLinearizability(operations.all, reference, violations);
    return this.history.found;
  }
}

describe('a history is linearizable', () => {
  test('when reads return the last write', () => {
    const key = new Register();
    key.found(key.read('a'), undefined);
    key.done(key.write('a', 1));
    key.found(key.read('b'), 1);
    expect(key.judged()).toEqual([]);
  });

  test('when a read concurrent with a write returns either value', () => {
    const key = new Register();
    const [old, fresh] = [key.read('b'), key.read('c')];
    key.done(key.write('a', 1));
    key.found(old, undefined);
    key.found(fresh, 1);
    expect(key.judged()).toEqual([]);
  });

  test('when a write with unknown outcome was applied and then read', () => {
    const key = new Register();
    const lost = key.write('a', 1);
    key.lost(lost);
    key.history.put('k', 1);
    key.found(key.read('b'), 1);
    expect(key.judged()).toEqual([]);
  });

  test('when many writes are concurrent, because their revisions fix the order without a search', () => {
    const key = new Register();
    const writes = Array.from({ length: 40 }, (_, i) => key.write(`w${i}`, i + 1));
    for (const write of [...writes].reverse()) key.done(write);
    key.found(key.read('a'), 1);
    expect(key.judged()).toEqual([]);
  });

  test('when one of two competing compare-and-sets succeeds', () => {
    const key = new Register();
    const [first, second] = [key.swap('a', undefined, 1), key.swap('b', undefined, 2)];
    key.done(first);
    key.done(second, false);
    expect(key.judged()).toEqual([]);
  });
});

describe('a history is not linearizable', () => {
  test('when a read returns a value that was overwritten before it began', () => {
    const key = new Register();
    key.done(key.write('a', 1));
    key.done(key.write('a', 2));
    key.found(key.read('b'), 1);
    expect(key.judged()).toEqual(['linearizability']);
  });

  test('when a later read returns an older value', () => {
    const key = new Register();
    const write = key.write('a', 1);
    key.found(key.read('b'), 1);
    key.found(key.read('c'), undefined);
    key.done(write);
    expect(key.judged()).toEqual(['linearizability']);
  });

  test('when a read returns a value that was never written', () => {
    const key = new Register();
    key.found(key.read('a'), 9);
    expect(key.judged()).toEqual(['linearizability']);
  });

  test('when two competing compare-and-sets both succeed', () => {
    const key = new Register();
    const [first, second] = [key.swap('a', undefined, 1), key.swap('b', undefined, 2)];
    key.done(first);
    key.done(second);
    expect(key.judged()).toEqual(['linearizability']);
  });

  test('when a read returns a write with unknown outcome that is not in the log', () => {
    const key = new Register();
    key.lost(key.write('a', 1));
    key.found(key.read('b'), 1);
    expect(key.judged()).toEqual(['linearizability']);
  });
});
