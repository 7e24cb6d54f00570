import type { RaftMessage } from '@quorate/patterns/consensus/raft';
import { expect, test } from 'vitest';
import type { CoreObservation } from '../observation.ts';
import { MessageTracker } from './message-tracker.ts';

const heartbeat = (commit: number): RaftMessage => ({ kind: 'heartbeat', term: 1, commit, round: 0, quiesce: false });

/** Runs `play` and returns what happened to each message, by id. */
function fates(play: (tracker: MessageTracker) => void): string[] {
  const seen: CoreObservation[] = [];
  play(new MessageTracker((each) => void seen.push(each)));
  return seen.flatMap((each) => {
    if (each.kind === 'received') return [`${each.id} received`];
    return each.kind === 'lost' ? [`${each.id} lost: ${each.why}`] : [];
  });
}

test('a message that later ones overtook is reported as lost', () => {
  const found = fates((tracker) => {
    for (const commit of [1, 2, 3]) tracker.sent(0, 'a', 'b', heartbeat(commit));
    tracker.received(5, 'a', 'b', heartbeat(3));
  });
  expect(found).toEqual(['1 lost: the connection broke', '2 lost: the connection broke', '3 received']);
});

test('messages to a node that is down are lost until it restarts', () => {
  const found = fates((tracker) => {
    tracker.sent(0, 'a', 'b', heartbeat(1));
    tracker.ended(1, 'b');
    tracker.sent(2, 'a', 'b', heartbeat(2));
    tracker.began('b');
    tracker.sent(3, 'a', 'b', heartbeat(3));
    tracker.received(4, 'a', 'b', heartbeat(3));
  });
  expect(found).toEqual(['1 lost: b is down', '2 lost: b is down', '3 received']);
});
