/** A missing or ambiguous name is refused, so that two callers never share work or data by accident. */

import { checkVariables, VARIABLES } from '@quorate/cli/config/variables';
import { type Coordinator, openBackend } from '@quorate/engines';
import { sandbox } from '@quorate/engines/testing';
import { connect } from 'quorate';
import { defineActor, startActors } from 'quorate/actors';
import { describe, expect, onTestFinished, test, vi } from 'vitest';

const ignore = (): void => {};
const INVALID = { code: 'invalid-argument' };
const cacheOf = (shared: Coordinator) => shared.cache('cache', () => 1, { freshMs: 1000 });
const workflowOf = (shared: Coordinator) => shared.workflow('workflow', async () => {});
const box = defineActor('box', { state: () => 0, calls: { touch: ignore } });

const NAMED: Record<string, (shared: Coordinator, name: never) => unknown> = {
  'the key of a cache': (shared, key) => cacheOf(shared).get(key),
  'the key of an invalidation': (shared, key) => cacheOf(shared).invalidate(key),
  'the name of a cache': (shared, name) => shared.cache(name, () => 1, { freshMs: 1000 }),
  'a lock': (shared, name) => shared.lock(name).tryAcquire(),
  'a semaphore': (shared, name) => shared.semaphore(name, { size: 1 }).tryAcquire(),
  'a rate limit': (shared, name) => shared.limit(name, { perSecond: 1 }).tryAcquire(),
  'the key of once()': (shared, key) => shared.once(key, ignore),
  'a queue': (shared, name) => shared.queue(name).add(1),
  'the id of a job to cancel': (shared, id) => shared.queue('queue').cancel(id),
  'the id of a run': (shared, id) => workflowOf(shared).start(id),
  'the name of a signal': (shared, name) => workflowOf(shared).signal('run', name),
  'a stream': (shared, name) => shared.stream(name).append([{ key: 'key', body: 1 }]),
  'the key of an event': (shared, key) => shared.stream('stream').append([{ key, body: 1 }]),
  'a consumer group': (shared, group) => shared.stream('stream').consume(group, ignore),
  'the id of a schedule': (shared, id) => shared.queue('queue').schedules.put(id, { everyMs: 1000 }),
  'a cron job': (shared, name) => shared.cron(name, { everyMs: 1000 }, ignore),
  'the id of a saga': (shared, id) => shared.sagas('sagas', [{ name: 'step', run: ignore }]).run(id, 1),
  settings: (shared, name) => shared.settings(name, { value: 1 }),
  'the id of an actor': async (shared, id) =>
    (await startActors(shared, { box }, { shards: 1, tls: false })).box(id).touch(),
};

test.each(Object.keys(NAMED))('%s must not be missing', async (feature) => {
  for (const name of [undefined, null, Number.NaN]) {
    await using world = sandbox({ ioMaxMs: 0 });
    const call = async (): Promise<unknown> => NAMED[feature]!(world.instance(), name as never);
    await expect(world.result(call()), `${name}`).rejects.toMatchObject(INVALID);
  }
});

test('no part of the key of a cache may be missing', async () => {
  await using world = sandbox({ ioMaxMs: 0 });
  const cache = cacheOf(world.instance());
  await expect(cache.get(['tenant', [undefined]] as never)).rejects.toMatchObject(INVALID);
  expect(await cache.get(['tenant', null, 0] as never)).toBe(1);
});

const ZONED: Record<string, (shared: Coordinator, times: { cron: string; timeZone: string }) => Promise<unknown>> = {
  'a cron job': (shared, times) => shared.cron(times.timeZone, times, ignore),
  "a queue's schedule": (shared, times) => shared.queue('queue').schedules.put('daily', times),
  "a workflow's schedule": (shared, times) => workflowOf(shared).schedules.put('daily', times),
};

describe('time zones', () => {
  test.each(Object.keys(ZONED))('%s refuses an ambiguous abbreviation', async (feature) => {
    await using world = sandbox({ ioMaxMs: 0 });
    const shared = world.instance();
    const declare = (timeZone: string) => ZONED[feature]!(shared, { cron: '0 9 * * *', timeZone });
    for (const zone of ['BST', 'EST', 'ist']) await expect(declare(zone), zone).rejects.toMatchObject(INVALID);
    for (const zone of ['UTC', 'CET', 'JST', 'Europe/London']) await declare(zone);
  });

  test('a stored schedule with an abbreviation keeps running', async () => {
    await using world = sandbox({ ioMaxMs: 0, now: new Date('2030-07-01T00:00Z') });
    const writer = world.instance();
    const { records } = writer.backend;
    await writer.queue('queue').schedules.put('daily', { cron: '0 9 * * *', timeZone: 'UTC' });
    for (const { key } of await records.list('')) {
      const { value, revision } = (await records.get(key))!;
      const text = new TextDecoder().decode(value).replace('"UTC"', '"EST"');
      await records.put(key, new TextEncoder().encode(text), revision);
    }
    const [queue, hours] = [world.instance({ onWarning: ignore }).queue('queue'), [] as number[]];
    queue.work(() => void hours.push(world.now().getUTCHours()));
    await world.advance(2 * 86_400_000);
    expect(hours.at(-1)).toBe(14);
  });
});

describe('a variable that is not valid text', () => {
  const GARBLED = 'caf\ufffd';

  test('is refused by the command line', () => {
    for (const name of VARIABLES) expect(() => checkVariables({ [name]: GARBLED }), name).toThrow('not valid UTF-8');
  });

  test('is refused by connect()', async () => {
    vi.stubEnv('QUORATE_USER', GARBLED);
    onTestFinished(() => void vi.unstubAllEnvs());
    await expect(async () => connect('127.0.0.1:1')).rejects.toThrow('QUORATE_USER is not valid UTF-8');
  });

  test('is refused as the URL of a backend', async () => {
    await expect(openBackend(`sqlite:/missing/${GARBLED}.db`)).rejects.toThrow('not valid UTF-8');
  });
});
