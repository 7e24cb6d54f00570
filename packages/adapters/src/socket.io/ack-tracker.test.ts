import { expect, test } from 'vitest';
import { AckTracker } from './ack-tracker.ts';

test('waits for each expected server until it responds or leaves, and ignores other servers', () => {
  const calls = new AckTracker();
  calls.begin('q', ['early', 'late'], 1000);
  calls.record('q', 'early');
  const servers = ['early', 'late', 'new'];
  expect(servers.map((each) => calls.removeServer(each))).toEqual([[], ['q'], []]);
  expect(servers.map((each) => calls.record('q', each))).toEqual([true, false, false]);
});
