import { expect, test } from 'vitest';
import { RollCalls } from './roll-calls.ts';

test('each server that was counted answers or is excused, and no other does', () => {
  const calls = new RollCalls();
  calls.begin('q', ['early', 'late'], 1000);
  calls.hear('q', 'early');
  const servers = ['early', 'late', 'new'];
  expect(servers.map((each) => calls.excuse(each))).toEqual([[], ['q'], []]);
  expect(servers.map((each) => calls.hear('q', each))).toEqual([true, false, false]);
});
