import type { Backend } from '@quorate/engines';
import { memory } from '@quorate/engines/memory';
import { actorAdmin } from 'quorate/actors';
import { expect, test } from 'vitest';
import { MEMORY } from '../contract/trial.fixture.ts';
import { excessiveGrowth, type GrowthSubject } from './growth.fixture.ts';
import { flat, merged, paged, repeat, scene } from './scene.fixture.ts';
import { SCENES } from './scenes.fixture.ts';

const IN_MEMORY: GrowthSubject = {
  withSite: (_name, use) =>
    MEMORY.run(undefined, ({ env, connect }) => use({ env, connect: () => connect(env).backend as Backend<unknown> })),
};

test('no operation costs more than its work in memory', async () => {
  expect(await excessiveGrowth(IN_MEMORY)).toEqual([]);
});

test('the check notices a filter in the client, and a request per item', async () => {
  const wasteful = scene({
    size: 'many',
    open: ({ backend }) => ({ records: backend.records }),
    fill: ({ records, size }) => repeat(size, (n) => records.put(`item/${n}`, Uint8Array.of(1), 0n)),
    operations: {
      filter: flat(async ({ records }) => (await records.list('item/')).find(({ key }) => key === 'item/1')),
      inTurn: merged(({ records, size }) => repeat(size, (n) => records.get(`item/${n}`), 1)),
      each: paged(({ records, size }) => repeat(size, (n) => records.get(`item/${n}`))),
    },
  });
  expect(await excessiveGrowth(IN_MEMORY, [wasteful])).toEqual([
    expect.stringMatching(/^filter is not flat: .* bytes$/),
    'inTurn is not merged: 100 and 1000 rounds',
    'each is not paged: 100 and 1000 requests',
  ]);
});

/** Methods that send no request, start background work, add or acquire single items, or are internal. */
const NOT_MEASURED = {
  shared: `cache claim close cron election ids kv limit lock lockAll outbox prepare queue readWriteLock register sagas
    semaphore stream transaction within workflow`,
  admin: 'forgetCodec queue stream streamStatuses workflow',
  queue: 'add addJobs addJobsWithin addWithin keyHolders on work workBatches workOn',
  schedules: 'deleteAll put within',
  workflow: 'jobId notFound on request signalWithin start startVersion startWithin triggerOf work',
  stream: 'append appendWithin consume consumeBatches deadLetters inspect',
  outbox: 'relay send sendWithin',
  sagas: 'recover run',
  // `admin` runs, pauses and resumes jobs with the same code.
  job: 'pause resume runNow stop',
  cache: '',
  limit: 'acquire run tryAcquire warnOnce',
  kv: 'atomic close commitVersionstamp delete set transaction watch',
  actorAdmin: '',
};

function methodsOf(object: object | null): string[] {
  if (object === null || object === Object.prototype) return [];
  const own = Object.entries(Object.getOwnPropertyDescriptors(object))
    .filter(([name, { value }]) => typeof value === 'function' && name !== 'constructor')
    .map(([name]) => name);
  return [...own, ...methodsOf(Object.getPrototypeOf(object))];
}

test('every method of the features is measured, or listed as having no cost that could grow', async () => {
  await using shared = memory();
  const objects: Record<keyof typeof NOT_MEASURED, object> = {
    shared,
    admin: shared.admin,
    queue: shared.queue('a'),
    schedules: shared.queue('a').schedules,
    workflow: shared.workflow('a', async () => {}),
    stream: shared.stream('a'),
    outbox: shared.outbox(),
    sagas: shared.sagas('a', [{ name: 'a', run() {} }], { autoRecover: false }),
    job: await shared.cron('a', { everyMs: 1e12 }, () => {}),
    cache: shared.cache('a', () => 1, { freshMs: 1 }),
    limit: shared.limit('a', { perSecond: 1 }),
    kv: shared.kv(),
    actorAdmin: actorAdmin(shared),
  };
  const known = new Set([
    ...SCENES.flatMap(({ operations }) => Object.keys(operations).map((name) => name.split(' ')[0])),
    ...Object.entries(NOT_MEASURED).flatMap(([owner, names]) => names.split(/\s+/).map((name) => `${owner}.${name}`)),
  ]);
  const methods = Object.entries(objects).flatMap(([owner, object]) =>
    methodsOf(object).map((name) => `${owner}.${name}`),
  );
  expect(methods).toContain('workflow.find');
  expect(methods.filter((name) => !known.has(name))).toEqual([]);
});
