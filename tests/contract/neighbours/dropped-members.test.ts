/** A member that was dropped never reads as `undefined`. */
import type { Coordinator } from '@quorate/engines';
import { sandbox } from '@quorate/engines/testing';
import { describe, expect, test } from 'vitest';
import { MEMORY } from '../trial.fixture.ts';
import { CARRIERS, encrypting, openInstance } from '../values.fixture.ts';

class User {
  name = 'ann';
  since = new Date(0);

  get isBanned(): boolean {
    throw new Error('a getter must not be called');
  }
}

const expectNoGetter = (user: unknown): void => {
  expect(user).toEqual({ name: 'ann', since: new Date(0) });
  expect(() => (user as User).isBanned).toThrow(/^isBanned was not stored/);
};

/** Each returns what the application receives for the result of a callback: first, and from the backend. */
const RESULTS: Record<string, (shared: Coordinator, make: () => unknown) => Promise<unknown>> = {
  'once()': (shared, make) => shared.once('key', make),
  caches: (shared, make) => shared.cache('cache', make, { freshMs: 60_000 }).get('key'),
  async sagas(shared, make) {
    const end = await shared.sagas('sagas', [{ name: 'load', run: make }]).run('id', null);
    return end.kind === 'completed' && end.results.get('load');
  },
  async jobs(shared, make) {
    const queue = shared.queue('queue');
    queue.work(make);
    return queue.result(await queue.add(null, { id: 'id' }));
  },
  async 'progress of jobs'(shared, make) {
    const queue = shared.queue('queue');
    queue.work((job) => job.progress(make()));
    await queue.result(await queue.add(null, { id: 'id' }));
    return (await queue.get('id'))!.progress;
  },
  async 'steps, children and runs'(shared, make) {
    const child = shared.workflow('child', async (wf) => {
      const loaded = await wf.step('load', make);
      await wf.sleep('replay', 1000);
      return loaded;
    });
    const parent = shared.workflow('parent', (wf) => wf.child('child', child, undefined));
    for (const each of [child, parent]) each.work();
    await parent.start('id');
    return parent.result('id');
  },
  async 'replies of runs'(shared, make) {
    const workflow = shared.workflow('workflow', async (wf) => {
      await (await wf.request('load')).reply(make());
    });
    workflow.work();
    await workflow.start('id');
    return workflow.request('id', 'load', null, { dedupeKey: 'key' });
  },
  async 'output of runs'(shared, make) {
    const workflow = shared.workflow('workflow', (wf) => wf.step('emit', ({ emit }) => emit(make())));
    workflow.work();
    await workflow.start('id');
    await workflow.result('id');
    return (await Array.fromAsync(workflow.output('id')))[0]!.value;
  },
};

describe.each([undefined, encrypting()])('the getter of a result throws when it is read (%#)', (codec) => {
  test.each(Object.entries(RESULTS))('%s', (_name, resultOf) =>
    MEMORY.run(undefined, async (site) => {
      for (const make of [() => ({ users: [new User()] }), () => expect.unreachable()]) {
        await using instance = openInstance(site, codec);
        expectNoGetter(Object(await resultOf(instance.shared, make)).users[0]);
      }
    }),
  );
});

describe('such a result still throws after it has been passed on', () => {
  test.each(CARRIERS)('$name', (carrier) =>
    MEMORY.run(undefined, async (site) => {
      await using writer = openInstance(site);
      await using reader = openInstance(site);
      await carrier.store(writer.shared, 'name', await writer.shared.once('user', () => new User()));
      expectNoGetter(await carrier.load(reader.shared, 'name'));
    }),
  );
});

test('a run that reads a dropped getter is stuck, and does not act on it', async () => {
  await using box = sandbox({ ioMaxMs: 0 });
  const payouts = box.instance({ onWarning() {} }).workflow('payouts', async (wf) => {
    return (await wf.step('load', () => new User())).isBanned ? 'declined' : 'paid';
  });
  payouts.work();
  await payouts.start('id');
  await expect(box.result(payouts.result('id'))).rejects.toMatchObject({ reason: 'run-stuck' });
});

describe('a nested setting', () => {
  /** Sets a value under the earlier default, and reads it under the later one. */
  async function readLater(earlier: object | null, value: object, later: object): Promise<unknown> {
    await using box = sandbox({ ioMaxMs: 0 });
    await (await box.instance().settings('s', { limits: earlier })).set({ limits: value });
    const settings = await box.instance().settings('s', { limits: later, other: 1 });
    await settings.set({ other: 2 });
    return settings.values.limits;
  }

  test('gets the default of a field that is added, at any depth', async () => {
    const later = { daily: 1, single: 5, card: { eu: 1, us: 7 } };
    const limits = await readLater({ daily: 1, card: { eu: 1 } }, { daily: 2, card: { eu: 2 } }, later);
    expect(limits).toEqual({ daily: 2, single: 5, card: { eu: 2, us: 7 } });
    expect(await readLater(null, { daily: 2 }, { daily: 1, single: 5 })).toEqual({ daily: 2, single: 5 });
  });

  test('does not get back a field that was left out', async () => {
    const limits = await readLater({ acme: 1, eu: { a: 1 } }, { eu: {} }, { acme: 1, beta: 2, eu: { a: 1 } });
    expect(limits).toEqual({ beta: 2, eu: {} });
  });

  test.each([
    ['{"limits":{"daily":2}}', { daily: 2 }],
    ['{"limits":{"daily":2},"$quorate.defaultFields":{"limits":{"daily":{}}}}', { daily: 2, single: 5 }],
  ])('is read from the record %s', async (record, expected) => {
    await using box = sandbox({ ioMaxMs: 0 });
    const shared = box.instance();
    await shared.backend.records.put('settings/s', Buffer.from(record), 0n);
    expect((await shared.settings('s', { limits: { daily: 1, single: 5 } })).values.limits).toEqual(expected);
  });
});
