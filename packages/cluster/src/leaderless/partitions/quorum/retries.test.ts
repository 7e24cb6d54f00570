import { sleep } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import { World } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import { Placement } from '../placement/placement.ts';
import type { PartitionResponse } from '../rpc/partition-rpc.ts';
import { type QuorumOptions, Reads } from './reads.ts';

const READS = 1000;
const owners = ['b', 'c', 'd'];
const placement = new Placement(1, 'b', { owners, next: owners });
const NOTHING: PartitionResponse = { kind: 'done', body: new Uint8Array(0) };

interface Owners {
  readonly answerMs: number;
  answer(nowMs: number): PartitionResponse;
  readonly isSilent?: boolean;
}

/** Runs many concurrent reads that each need one response. */
async function outcomeOf({ answerMs, answer, isSilent = false }: Owners): Promise<{ asked: number; done: number }> {
  const world = new World({ seed: 1n });
  world.node('a').start(() => {});
  let asked = 0;
  const reading = world.node('a').call(async (env) => {
    const startedAt = env.clock.monotonic();
    const ask = async (): Promise<PartitionResponse> => {
      asked += 1;
      await sleep(env, answerMs);
      return answer(env.clock.monotonic() - startedAt);
    };
    const rpc = { self: 'a', isUp: () => true, isSilent: () => isSilent, ask };
    const options = {
      env,
      rpc,
      ring: { at: () => placement, previousOwners: () => [] },
      startupUntil: startedAt,
      advice: () => '',
      isClosed: () => false,
    };
    const reads = new Reads(options as unknown as QuorumOptions, {} as never);
    const target = { place: { replicas: 3, partition: 0 }, namespace: 'n', kind: 'set', key: 'k' } as const;
    const settings = { answers: 1, copies: 3, isSloppy: false, until: Instant.add(startedAt, 2000) };
    return Promise.allSettled(Array.from({ length: READS }, () => reads.read(target, settings)));
  });
  const ended = await world.settle(reading);
  return { asked, done: ended.filter(({ status }) => status === 'fulfilled').length };
}

test('few requests are hedged when all owners are slow', async () => {
  expect(await outcomeOf({ answerMs: 500, answer: () => NOTHING })).toEqual({ asked: 1.3 * READS, done: READS });
});

test('bypassing a suspected owner does not use the retry budget', async () => {
  const { asked } = await outcomeOf({ answerMs: 300, answer: () => NOTHING, isSilent: true });
  expect(asked).toBe(2 * READS);
});

test('reads that are refused for a long time are retried rarely, and all succeed eventually', async () => {
  const answer = (nowMs: number): PartitionResponse => (nowMs < 1500 ? { kind: 'refused', why: 'not yet' } : NOTHING);
  const { asked, done } = await outcomeOf({ answerMs: 1, answer });
  expect(done).toBe(READS);
  expect(asked).toBeLessThan(9 * READS);
});
