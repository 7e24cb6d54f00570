import { Instant } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import { Renewal, repeat } from './renewal.ts';
import { ManualTime } from './time.fixture.ts';

async function eventsOf(responses: (number | undefined)[]): Promise<string[]> {
  const time = new ManualTime();
  const events: string[] = [];
  new Renewal(time, Instant.of(0), 300, {
    renew: () => {
      events.push(`renew at ${time.now}`);
      return responses.length === 0 ? new Promise(() => {}) : Promise.resolve(responses.shift());
    },
    onLost: (reason) => events.push(`${reason} at ${time.now}`),
    marginMs: (ttlMs) => ttlMs / 10,
    retryDelayMs: 20,
  });
  await time.advance(10_000);
  return events;
}

test('a lease is renewed after a third of its TTL, sooner after a failure, and expires early if a renewal hangs', async () => {
  expect(await eventsOf([undefined, 300])).toEqual(['renew at 100', 'renew at 120', 'renew at 220', 'expired at 390']);
});

test('a lease that the server no longer knows is lost immediately', async () => {
  expect(await eventsOf([0])).toEqual(['renew at 100', 'revoked at 100']);
});

test('repeat ends when its task returns false or its signal aborts', async () => {
  const [time, stop] = [new ManualTime(), new AbortController()];
  const runs = { limited: 0, aborted: 0 };
  const loops = [
    repeat(time, 10, () => ++runs.limited < 2, stop.signal),
    repeat(time, 10, () => runs.aborted++, stop.signal),
  ];
  await time.advance(35);
  stop.abort();
  await Promise.all(loops);
  expect({ ...runs, timers: time.pending.size }).toEqual({ limited: 2, aborted: 3, timers: 0 });
});
