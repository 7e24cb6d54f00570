/**
 * Simulates three processes that send and relay under faults, to receivers that fail before and after accepting a
 * message.
 */
import { expect } from 'vitest';
import { troubledWorld } from '../../backends/memory/faulty-world.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

const KEYS = ['x', 'y', 'z'];
const MESSAGES = 30;
const TTL_MS = 1000;

/** The bodies that each receiver got, in order and with duplicates. */
async function delivered(seed: bigint): Promise<Map<string, number[]>> {
  const seen = new Map<string, number[]>(KEYS.map((key) => [key, []]));
  const total = (): number => KEYS.reduce((sum, key) => sum + new Set(seen.get(key)).size, 0);
  // This survives a crash, as the application's database would.
  const sent = new Map<string, number>();
  await troubledWorld({
    seed,
    troubleMs: 30_000,
    async main(shared, env, name) {
      const outbox = shared.outbox<number>();
      const random = env.random.stream('receivers');
      const deliver = async ({ key, body }: { key: string; body: number }): Promise<void> => {
        await sleep(env, random.below(200));
        if (random.below(6) === 0) throw new Error('the receiver is busy');
        seen.get(key)!.push(body);
        await sleep(env, random.below(50));
        if (random.below(6) === 0) throw new Error('the response was lost');
      };
      const options = { ttlMs: TTL_MS, runMaxMs: 500, attemptsMax: 1000, retryDelayMs: () => 100 };
      const relaying = outbox.relay(deliver, options);
      const key = KEYS['abc'.indexOf(name)]!;
      for (let next = sent.get(key) ?? 0; next < MESSAGES;) {
        await sleep(env, random.below(1000));
        try {
          await outbox.send(undefined, { key, body: next });
          next += 1;
          sent.set(key, next);
        } catch (error) {
          if (!(error instanceof EngineError)) throw error;
        }
      }
      await relaying;
    },
    until: () => total() === KEYS.length * MESSAGES,
  });
  return seen;
}

/**
 * Asserts that every message arrived, and that the first deliveries of each key are in order. Returns the number of
 * duplicates.
 */
export async function checkDeliveries(seed: bigint): Promise<number> {
  let repeated = 0;
  for (const [key, bodies] of await delivered(seed)) {
    const expected = Array.from({ length: MESSAGES }, (_, i) => i);
    expect([...new Set(bodies)], `seed ${seed}, key ${key}`).toEqual(expected);
    repeated += bodies.length - MESSAGES;
  }
  return repeated;
}
