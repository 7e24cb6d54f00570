import { expect, test, vi } from 'vitest';
import { joinNamesakes } from './namesakes.ts';

test('a small cache is told only of its own keys, and of none that was forgotten before it', () => {
  const owner = {};
  const copiesOf = (...keys: string[]) => ({ size: keys.length, fetching: 0, keys: () => keys, forget: vi.fn() });
  const [first, small] = [copiesOf(), copiesOf('before', '7', 'never')];
  joinNamesakes(owner, 'c', first).forget('before');
  const namesakes = joinNamesakes(owner, 'c', small);
  for (let i = 0; i < 10_000; i++) namesakes.forget(`${i}`);
  expect([first.forget.mock.calls, small.forget.mock.calls]).toEqual([[], [['7']]]);
});
