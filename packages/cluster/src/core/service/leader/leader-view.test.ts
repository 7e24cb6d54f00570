import { expect, test } from 'vitest';
import { LeaderView } from './leader-view.ts';

test('a leader that is lost from sight and found again counts once', () => {
  let report = (_status: object): void => {};
  const subscribe = (listener: typeof report): Disposable => {
    report = listener;
    return { [Symbol.dispose]() {} };
  };
  const view = new LeaderView({ status: { role: 'follower', term: 0 }, onChange: subscribe } as never, 1 as never);
  for (const [leader, term] of [
    [2, 1],
    [undefined, 1],
    [2, 1],
    [3, 2],
  ])
    report({ role: 'follower', leader, term });
  expect(view.changes).toBe(2);
});
