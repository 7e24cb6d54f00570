/** The last line of defence: an invariant violation stops the node, whichever handler causes it. */
import { expect, test } from 'vitest';
import { Instant } from '../../base/index.ts';
import { RaftState } from './raft-state.ts';
import { RaftRules } from './rules.ts';
import { settingsOf } from './settings.ts';
import { configurationOf } from './simulation/cluster.fixture.ts';
import { entriesOf } from './solo.fixture.ts';
import { NodeId } from './types.ts';

/** A follower in term 2 that has committed two of its three entries. */
function followerState(): RaftState {
  const settings = settingsOf({ id: NodeId.of(1), random: () => 0 });
  const mark = { index: 0, term: 0, configuration: configurationOf([NodeId.of(1)]) };
  const state = { term: 2, vote: undefined };
  const restart = { state, mark, entries: entriesOf([1, 1, 2]), applied: 2, damaged: false };
  return new RaftState(settings, new RaftRules(), restart, Instant.of(0));
}

test('a committed entry is never overwritten, but the next one may be', () => {
  expect(() => followerState().truncateFrom(2)).toThrow('entry 2 is committed');
  const raft = followerState();
  raft.truncateFrom(3);
  expect(raft.log.lastIndex).toBe(2);
});

test('the term never decreases', () => {
  expect(() => followerState().becomeFollower(1, undefined)).toThrow('must never decrease');
});

test('only a candidate can become leader', () => {
  expect(() => followerState().becomeLeader()).toThrow('only a candidate');
});
