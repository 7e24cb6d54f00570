import { World } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import { WaitingList } from '../../../protocol/waiting-list.ts';
import { Reply } from '../../machine/reply.ts';
import type { LeaderView } from '../leader/leader-view.ts';
import { LocalWrites } from './local-writes.ts';
import type { WriteSink } from './write-batch.ts';
import type { WriteQueue } from './write-queue.ts';

test('does not match the response of an abandoned write to a later write', async () => {
  const world = new World({ seed: 1n });
  world.node('a').start(() => {});
  const done = world.node('a').call(async (env) => {
    using calls = new WaitingList(env, 100);
    const asked: { sink: WriteSink; tag: number }[] = [];
    const queue = { add: (_: Uint8Array, sink: WriteSink, tag: number) => void asked.push({ sink, tag }) };
    const view = { leader: 1, onChange: () => ({ [Symbol.dispose]: () => {} }) };
    const writes = new LocalWrites(env, calls, queue as unknown as WriteQueue, view as unknown as LeaderView);
    const answer = (at: number, revision: number): void => {
      const { sink, tag } = asked[at]!;
      sink.written(tag, Reply.of({ kind: 'compact', revision }));
    };
    const given = new AbortController();
    const first = writes.write('compact', Uint8Array.of(1), { signal: given.signal }, 1000);
    given.abort();
    await expect(first).rejects.toMatchObject({ code: 'aborted', outcome: 'unknown' });
    // Enough writes to wrap the generation counter of a slot.
    for (let i = 1; i < 2048; i++) {
      const write = writes.write('compact', Uint8Array.of(1), undefined, 1000);
      answer(i, i);
      await write;
    }
    const last = writes.write('compact', Uint8Array.of(1), undefined, 1000);
    answer(0, 0);
    answer(2048, 2048);
    expect(await last).toMatchObject({ revision: 2048 });
  });
  await world.settle(done);
});
