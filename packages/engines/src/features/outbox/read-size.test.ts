import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import type { MemoryBackend } from '../../backends/memory/index.ts';
import { type EngineEnv, sleep } from '../../runtime/async/time.ts';
import { ReadSize } from './read-size.ts';

/** Slows reads down like a network link. Returns the duration of each read that finds messages. */
function behindLink(env: EngineEnv, { outboxes }: MemoryBackend, delayMs: number, bytesPerMs: number): number[] {
  const [times, read] = [[] as number[], outboxes.readOf.bind(outboxes)];
  outboxes.readOf = async (...given) => {
    const found = await read(...given);
    const ms = delayMs + found.reduce((sum, { body }) => sum + body.length, 0) / bytesPerMs;
    if (found.length > 0) times.push(ms);
    await sleep(env, ms);
    return found;
  };
  return times;
}

const sized = (count: number, size: number): string[] => Array(count).fill('x'.repeat(size));

test.each([
  ['small ones', sized(5000, 1), 20, 1e5, 70],
  ['large messages behind small ones, on a slow link', [...sized(2000, 1), ...sized(20, 1e6)], 20, 1000, 70],
  ['large messages from a distant server', sized(200, 1e5), 700, 1e5, 20],
])('a failed key catches up in order, with few reads and no long one: %s', (_what, bodies, ms, rate, most) =>
  simulated(async (shared, env, engine) => {
    const [times, outbox, positions] = [behindLink(env, engine, ms, rate), shared.outbox('x'), [] as number[]];
    await outbox.send(undefined, ...bodies.map((body) => ({ key: 'k', body })));
    const deliver = vi.fn(async ({ position }) => positions.push(position)).mockRejectedValueOnce(new Error('away'));
    void outbox.relay(deliver, { retryDelayMs: () => 60_000, pollMs: 60_000 });
    await sleep(env, 120_000);
    expect(positions).toEqual(bodies.map((_, at) => at + 1));
    expect(Math.max(...times)).toBeLessThan(2500);
    expect(times.length).toBeLessThan(most);
    await shared.close();
  }),
);

test('reads keep growing after a fast pool has become busy', () => {
  const size = new ReadSize();
  const full = [{ id: '', key: '', body: '', position: 1, isLastThatFits: true }] as const;
  for (const tookMs of [5, ...Array(10).fill(900)]) size.succeeded(full, tookMs);
  expect(size.bytes).toBe(8 * 1024 * 1024);
});
