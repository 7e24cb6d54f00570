import { ByteReader, Instant } from '@quorate/patterns/base';
import { NodeId } from '@quorate/patterns/consensus/raft';
import { expect, test } from 'vitest';
import { coreError } from '../../protocol/messages.ts';
import { ClusterClock } from './cluster-clock.ts';
import type { Responder } from './leader/leader-rpc.ts';

/** A member whose wall clock reads `wallMs`, and whose requests go to `leader`. */
function member(wallMs: number, leader?: Responder) {
  const view = { leader: NodeId.of(1), leads: leader === undefined, term: 1 };
  let respond: Responder = () => {};
  const clock = new ClusterClock({ wall: () => wallMs, monotonic: () => Instant.of(wallMs % 7) } as never, view, {
    respond: (_kind, responder) => {
      respond = responder;
    },
    ask: (_kind, body, _timeoutMs, done) =>
      leader!(new ByteReader(body), (answer) =>
        answer instanceof Uint8Array ? done(undefined, new ByteReader(answer)) : done(answer, undefined),
      ),
  });
  return { clock, view, respond };
}

test("a follower adopts the leader's time, and keeps it when it becomes the leader", async () => {
  const ahead = member(601_000, member(1000).respond);
  await ahead.clock.sync();
  Object.assign(ahead.view, { leads: true, term: 2 });
  const third = member(5, ahead.respond);
  await third.clock.sync();
  expect([ahead.clock.now(), third.clock.now()]).toEqual([1000, 1000]);
});

test('a follower keeps its own time if the leader refuses the request', async () => {
  const { clock } = member(5000, (_body, reply) => reply(coreError('invalid-request')));
  await clock.sync();
  expect(clock.now()).toBe(5000);
});
