import { expect, test, vi } from 'vitest';
import { Calls } from './calls.ts';
import { simulated } from '../../api/simulated.fixture.ts';
import { limited, pause } from '../async/time.ts';

test('an engine that is far away is given as many at a time as come', () =>
  simulated(async (_shared, env) => {
    const [calls, since] = [new Calls(env, true), env.clock.monotonic()];
    const call = () => calls.run('x', 2000, () => pause(env, 300));
    await Promise.all(Array.from({ length: 5000 }, (_, ms) => pause(env, ms).then(call)));
    expect(env.clock.monotonic() - since).toBeLessThan(5500);
  }));

test('in a silence only those fail who have waited their time, each by his name', () =>
  simulated(async (_shared, env) => {
    const [calls, back] = [new Calls(env, true), pause(env, 4500)];
    const call = (name: string) => calls.run(name, 2000, () => limited(env, 2000, name, () => back));
    const ends = Promise.allSettled(Array.from({ length: 200 }, (_, i) => call(`k${i}`)));
    await pause(env, 3900);
    await call('late');
    expect((await ends).at(-1)).toMatchObject({
      reason: { code: 'timed-out', outcome: 'not-applied', message: expect.stringContaining('k199') },
    });
  }));

test('when only those under way time out, as after a pause of the process, all others are sent', () =>
  simulated(async (_shared, env) => {
    const [calls, back] = [new Calls(env, false), pause(env, 2001)];
    const call = () => calls.run('x', 2000, () => limited(env, 2000, 'x', () => back));
    const ends = await Promise.allSettled(Array.from({ length: 500 }, call));
    expect(ends.filter(({ status }) => status === 'rejected')).toHaveLength(64);
  }));

test('where each call takes more than a second, more are let go all the same', () =>
  simulated(async (_shared, env) => {
    const [calls, since] = [new Calls(env, true), env.clock.monotonic()];
    await calls.run('x', 2000, async () => {});
    await Promise.all(Array.from({ length: 3000 }, () => calls.run('x', 2000, () => pause(env, 1200))));
    expect(env.clock.monotonic() - since).toBeLessThan(12_000);
  }));

test('retries of more parked keys than the engine answers in one time limit all succeed', () =>
  simulated(async (shared, env, { outboxes }) => {
    let line = Promise.resolve(1);
    vi.spyOn(outboxes, 'unpark').mockImplementation(() => {
      line = line.then(() => pause(env, 10)).then(() => 1);
      return line;
    });
    const outbox = shared.outbox('mail');
    const counts = await Promise.all(Array.from({ length: 1000 }, (_, key) => outbox.retry(`${key}`)));
    expect(new Set(counts)).toEqual(new Set([1]));
  }));
