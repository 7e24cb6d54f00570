import { expect, test } from 'vitest';
import { Instant } from '../../../base/index.ts';
import { settingsOf } from '../settings.ts';
import { NodeId } from '../types.ts';
import { Progress } from './progress.ts';

const progressFrom = (next: number): Progress =>
  new Progress(NodeId.of(2), next, Instant.of(0), settingsOf({ id: NodeId.of(1), random: () => 0 }));

test('probing continues until the match index is just before next', () => {
  const peer = progressFrom(2);
  expect(peer.needsProbe).toBe(true);
  peer.accepted(1);
  expect([peer.match, peer.next, peer.needsProbe]).toEqual([1, 2, false]);
});

test('a late acknowledgement does not lower the progress', () => {
  const peer = progressFrom(9);
  peer.accepted(5);
  peer.accepted(3);
  expect(peer.match).toBe(5);
});

test('an acknowledgement from an earlier attempt advances next', () => {
  const peer = progressFrom(3);
  peer.toReplicate();
  peer.sent(3, 40);
  peer.accepted(7);
  expect([peer.match, peer.next]).toEqual([7, 8]);
});

test('probing never restarts at or below the match index', () => {
  const peer = progressFrom(3);
  peer.accepted(5);
  for (const next of [undefined, 2, 5, 6]) {
    peer.toProbe(next);
    expect(peer.next).toBe(6);
  }
  peer.toProbe(8);
  expect(peer.next).toBe(8);
});

test('leaving the replicate state clears the in-flight window', () => {
  for (const leave of [(peer: Progress) => peer.toProbe(), (peer: Progress) => peer.toSnapshot()]) {
    const peer = progressFrom(1);
    peer.toReplicate();
    peer.sent(2, 70);
    expect(peer.inflight.bytes).toBe(70);
    leave(peer);
    expect(peer.inflight.bytes).toBe(0);
  }
});

test('a follower is not damaged unless it has requested a repair', () => {
  expect(progressFrom(1).damaged).toBe(false);
});
