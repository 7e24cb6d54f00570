import { CoreError } from '@quorate/cluster/client';
import { describe, expect, test } from 'vitest';
import { type ReadOptions, RevisionCheck } from './revision-check.ts';
import { keyValue, putAnswer, rangeAnswer, TestHistory } from './test-history.fixture.ts';

const NOW: ReadOptions = { from: 'k', to: undefined, revision: 0, weak: false };

function setUp(): { history: TestHistory; check: RevisionCheck } {
  const history = new TestHistory();
  return { history, check: new RevisionCheck(history.reference, history.operations, history.violations) };
}

describe('an acknowledged write', () => {
  test('passes if it is in the log with the same response', () => {
    const { history, check } = setUp();
    const floor = check.floor();
    const write = history.begin('put', 1);
    check.writeAnswered(write, putAnswer(history.put('k', 1)), floor);
    expect(history.found).toEqual([]);
    expect(write.outcome).toBe('answered');
  });

  test('is reported as lost if it is not in the log', () => {
    const { history, check } = setUp();
    check.writeAnswered(history.begin('put', 1), putAnswer(2), check.floor());
    expect(history.found).toEqual(['durability']);
  });

  test('must return the revision that the log assigned', () => {
    const { history, check } = setUp();
    history.put('k', 1);
    check.writeAnswered(history.begin('put', 1), putAnswer(3), check.floor());
    expect(history.found).toEqual(['revisions']);
  });

  test('must be ordered after everything acknowledged before it was called', () => {
    const { history, check } = setUp();
    const [early, late] = [history.put('k', 1), history.put('k', 2)];
    check.writeAnswered(history.begin('put', 2), putAnswer(late), check.floor());
    check.writeAnswered(history.begin('put', 1), putAnswer(early), check.floor());
    expect(history.found).toEqual(['real-time-order']);
  });

  test('may be ordered before a write acknowledged while it was in flight', () => {
    const { history, check } = setUp();
    const floor = check.floor();
    const [early, late] = [history.put('k', 1), history.put('k', 2)];
    check.writeAnswered(history.begin('put', 2), putAnswer(late), floor);
    check.writeAnswered(history.begin('put', 1), putAnswer(early), floor);
    expect(history.found).toEqual([]);
  });
});

describe('a successful read', () => {
  /** Commits two puts and acknowledges the second. */
  function after(): ReturnType<typeof setUp> {
    const made = setUp();
    const revision = [made.history.put('k', 1), made.history.put('k', 2)][1]!;
    made.check.writeAnswered(made.history.begin('put', 2), putAnswer(revision), made.check.floor());
    return made;
  }

  test('passes if it returns the state at its revision', () => {
    const { history, check } = after();
    const answer = rangeAnswer(3, keyValue('k', 2, 2, 3, 2));
    check.readAnswered(history.begin('get'), NOW, answer, check.floor());
    check.readAnswered(
      history.begin('get'),
      { ...NOW, revision: 2 },
      rangeAnswer(3, keyValue('k', 1, 2)),
      check.floor(),
    );
    expect(history.found).toEqual([]);
  });

  test('must not return other values', () => {
    const { history, check } = after();
    check.readAnswered(history.begin('get'), NOW, rangeAnswer(3, keyValue('k', 1, 2)), check.floor());
    expect(history.found).toEqual(['revisions']);
  });

  test('must not omit keys', () => {
    const { history, check } = after();
    check.readAnswered(history.begin('get'), NOW, rangeAnswer(3), check.floor());
    expect(history.found).toEqual(['revisions']);
  });

  test('must not be stale', () => {
    const { history, check } = after();
    check.readAnswered(history.begin('get'), NOW, rangeAnswer(2, keyValue('k', 1, 2)), check.floor());
    expect(history.found).toEqual(['stale-read']);
  });

  test('may be stale if it is serializable', () => {
    const { history, check } = after();
    const answer = rangeAnswer(2, keyValue('k', 1, 2));
    check.readAnswered(history.begin('get'), { ...NOW, weak: true }, answer, check.floor());
    expect(history.found).toEqual([]);
  });

  test('must not return an uncommitted revision', () => {
    const { history, check } = after();
    check.readAnswered(history.begin('get'), NOW, rangeAnswer(4, keyValue('k', 2, 2, 3, 2)), check.floor());
    expect(history.found).toEqual(['revisions']);
  });
});

describe('a write reported as not applied', () => {
  const refusal = new CoreError('no-leader', 'nobody leads', { outcome: 'not-applied' });

  test('passes if it is not in the log', () => {
    const { history, check } = setUp();
    check.failed(history.begin('put', 1), refusal);
    check.checkRejectedWrites();
    expect(history.found).toEqual([]);
  });

  test('must not be applied later', () => {
    const { history, check } = setUp();
    check.failed(history.begin('put', 1), refusal);
    history.put('k', 1);
    check.checkRejectedWrites();
    expect(history.found).toEqual(['honest-refusals']);
  });

  test('may be in the log as a rejected command', () => {
    const { history, check } = setUp();
    check.failed(history.begin('put', 1), refusal);
    history.put('k', 1, 77);
    check.checkRejectedWrites();
    expect(history.found).toEqual([]);
  });

  test('may be applied if its outcome was unknown instead', () => {
    const { history, check } = setUp();
    check.failed(history.begin('put', 1), new CoreError('timed-out', 'no answer', { outcome: 'unknown' }));
    history.put('k', 1);
    check.checkRejectedWrites();
    expect(history.found).toEqual([]);
  });
});

test('an error other than CoreError is rethrown', () => {
  const { history, check } = setUp();
  expect(() => check.failed(history.begin('put', 1), new TypeError('a defect'))).toThrow('a defect');
});
