import type { Env } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { describe, expect, test, vi } from 'vitest';
import { MemoryBackend, memory } from '../../backends/memory/index.ts';
import { PortLink } from '../../conformance/index.ts';
import { Coordinator } from '../../coordinator.ts';
import type { RecordStore } from '../../ports/backend.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { registryUnderFaults, settingsUnderFaults } from './agreement.fixture.ts';
import type { Instances } from './instances.ts';

interface Process {
  readonly shared: Coordinator;
  readonly link: PortLink;
}

/** Simulates two processes on one backend. */
async function simulated(
  run: (env: Env, first: Process, second: Process, engine: MemoryBackend) => Promise<void>,
): Promise<void> {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const called = node.call(async (env) => {
    const engine = new MemoryBackend(env);
    const open = (): Process => {
      const link = new PortLink();
      return { link, shared: new Coordinator(link.before<never>(engine), env) };
    };
    const [first, second] = [open(), open()];
    await run(env, first, second, engine);
    await Promise.all([first, second].map(({ shared }) => shared.close()));
  });
  await world.settle(called, 3_600_000);
}

test('a live instance that has lost its lease does not remove itself', () =>
  simulated(async (env, first, _second, engine) => {
    await first.shared.register('web', 1);
    const put = vi.spyOn(engine.records, 'put').mockImplementationOnce(async () => {
      await sleep(env, 4000);
      throw new EngineError('lease-lost', 'it is over');
    });
    using _lost = vi.spyOn(engine.leases, 'renew').mockResolvedValue(false);
    await sleep(env, 20_000);
    const removals = put.mock.calls.filter(([, value]) => value === undefined);
    expect(removals.length).toBeGreaterThan(0);
    for (const [, , , under] of removals) expect(under).toBeDefined();
  }));

test('waiting for the id of a live instance raises a warning, and ends when that instance does', () =>
  simulated(async (env, first, second) => {
    using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const earlier = await first.shared.register('web', 1, { id: 'a' });
    const later = second.shared.register('web', 2, { id: 'a' });
    await sleep(env, 60_000);
    expect(warn.mock.calls).toEqual([
      [expect.stringContaining('another instance has this id'), { code: 'QUORATE_REGISTRY' }],
    ]);
    await earlier.deregister();
    await later;
  }));

describe('an instance whose writes are refused', () => {
  test.each([
    ['refused', (value?: Uint8Array) => (value?.length ?? 0) > 100, ['small']],
    ['not-prepared', () => true, []],
  ] as const)('warns once, and is listed again afterwards (%s)', (code, isRefused, meanwhile) =>
    simulated(async (env, first, second, { records }) => {
      const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
      const put = records.put.bind(records);
      let isOver = true;
      // The instance writes under its lease, and observers without one.
      records.put = (key, value, revision, under) =>
        !isOver && under !== undefined && value !== undefined && isRefused(value)
          ? Promise.reject(new EngineError(code, 'no'))
          : put(key, value, revision, under);
      const registration = await first.shared.register('web', 'small');
      const web = await second.shared.instances('web');
      isOver = false;
      registration.update('large'.repeat(100));
      await sleep(env, 20_000);
      expect(web.all.map(({ value }) => value)).toEqual(meanwhile);
      isOver = true;
      registration.update('next');
      await sleep(env, 3000);
      expect(web.all.map(({ value }) => value)).toEqual(['next']);
      expect(warn).toHaveBeenCalledOnce();
      warn.mockRestore();
    }),
  );
});

describe('settings', () => {
  test('converge on the last change, even if the caller does not await each one', () =>
    simulated(async (env, first, second) => {
      const here = await first.shared.settings('slider', { at: 0, by: ['nobody'] });
      const there = await second.shared.settings('slider', { at: 0, by: ['nobody'] });
      const by = ['me'];
      const others = there.set({ by: ['them'] });
      const changes = Array.from({ length: 20 }, (_, i) => here.set({ at: i + 1, by }));
      by[0] = 'changed since';
      await Promise.all([...changes, others]);
      expect(here.values.at).toBe(20);
      await sleep(env, 1100);
      expect(there.values).toEqual(here.values);
      expect(['me', 'them']).toContain(here.values.by[0]);
      // Only the calls concerned reject, and the next change succeeds.
      first.link.set('cut');
      const failed = here.set({ at: 21 });
      await expect(failed).rejects.toMatchObject({ code: 'unavailable' });
      first.link.set('pass');
      await here.set({ at: 22 });
      expect(here.values.at).toBe(22);
    }));

  test('are the same on all instances, and follow every change', () =>
    simulated(async (env, first, second) => {
      const defaults = { color: 'green', discount: 0, days: ['mon'] };
      const told: unknown[] = [];
      const here = await first.shared.settings('shop', defaults);
      const there = await second.shared.settings('shop', defaults, { onChange: (values) => told.push(values) });
      expect(here.values).toEqual(defaults);
      await here.set({ color: 'blue', discount: 0.1 });
      expect(here.values).toEqual({ color: 'blue', discount: 0.1, days: ['mon'] });
      await sleep(env, 1100);
      expect(there.values).toEqual(here.values);
      await Promise.all([there.set({ color: undefined }), here.set({ days: [] })]);
      await sleep(env, 1100);
      expect([here.values, there.values]).toEqual(Array(2).fill({ color: 'green', discount: 0.1, days: [] }));
      expect(told[0]).toEqual({ color: 'blue', discount: 0.1, days: ['mon'] });
      const later = await first.shared.settings('shop', { color: 1, size: 2 });
      expect(later.values).toEqual({ color: 1, size: 2 });
      await later.set({ size: 3 });
      await sleep(env, 1100);
      expect(there.values.discount).toBe(0.1);
      there.close();
      await here.set({ discount: 0 });
      await sleep(env, 5000);
      expect(there.values.discount).toBe(0.1);
    }));

  test('are unaffected when the application modifies an array in values', () =>
    simulated(async (_env, { shared }) => {
      const settings = await shared.settings('shop', { days: ['mon'], staff: ['ann'], size: 1 });
      await settings.set({ staff: ['ben'] });
      for (const list of [settings.values.days, settings.values.staff])
        expect(() => list.push('more')).toThrow(TypeError);
      await settings.set({ size: 2 });
      expect(settings.values).toEqual({ days: ['mon'], staff: ['ben'], size: 2 });
    }));

  test('follow a backend that was restored from a backup, and can be changed there', () =>
    simulated(async (env, { shared }) => {
      const { records } = shared.backend;
      const copy = new MemoryBackend(env).records;
      await copy.put('settings/shop', new TextEncoder().encode('{"discount":1}'), 0n);
      await sleep(env, 1000);
      const shop = await shared.settings('shop', { discount: 0 });
      await shop.set({ discount: 1 });
      await shop.set({ discount: 2 });
      Object.assign(records, { get: copy.get.bind(copy), put: copy.put.bind(copy) });
      await sleep(env, 1100);
      expect(shop.values.discount).toBe(1);
      await shop.set({ discount: 3 });
      expect(shop.values.discount).toBe(3);
    }));

  test('are not reverted by a response that the first change has overtaken', () =>
    simulated(async (env, { shared }) => {
      const { records } = shared.backend;
      const told: number[] = [];
      const shop = await shared.settings('shop', { n: 0 }, { onChange: ({ n }) => told.push(n) });
      const get = records.get.bind(records);
      records.get = (key) => get(key).finally(() => sleep(env, 500));
      await sleep(env, 1200);
      await shop.set({ n: 1 });
      await sleep(env, 5000);
      expect(told).toEqual([1]);
    }));

  test('refuse an unknown name or a value of another type', async () => {
    const shared = memory();
    const shop = await shared.settings('shop', { color: 'green', discount: 0, since: null });
    const set = (changes: object): Promise<void> => shop.set(changes);
    await expect(set({ colour: 'blue' })).rejects.toThrow('no setting "colour" in shop (did you mean "color"?)');
    await expect(set({ color: 7 })).rejects.toThrow('color must be a string, like its default, not 7');
    await expect(set({ discount: Number.NaN })).rejects.toThrow('discount must be a number, not NaN');
    await expect(set([])).rejects.toThrow('the changes must be an object');
    await expect(shared.settings('shop', null as never)).rejects.toThrow('the defaults must be an object');
    await shared.close();
  });

  test('converge without losing a change under pauses, crashes and lost messages', async () => {
    for (let seed = 1n; seed <= 10n; seed++) await settingsUnderFaults(seed);
  });
});

describe('the registry', () => {
  test('keeps an instance whose heartbeat arrives while it is being removed', () =>
    simulated(async (env, first, second) => {
      await first.shared.register('web', 'a', { ttlMs: 60_000 });
      const { records } = first.shared.backend;
      const [own, list] = [second.shared.backend.records, second.shared.backend.records.list];
      const signs = await records.list('instances/web/sign/');
      // Heartbeats are hidden until the observer has decided to remove the instance.
      let isBlind = true;
      const seen: RecordStore = {
        get: own.get,
        list: async (prefix) => (isBlind && prefix.endsWith('/sign/') ? signs : list(prefix)),
        put(...written) {
          isBlind = false;
          return own.put(...written);
        },
      };
      await using observer = new Coordinator({ ...second.shared.backend, records: seen }, env);
      const instances = await observer.instances('web');
      await sleep(env, 120_000);
      expect([isBlind, instances.all.length]).toEqual([false, 1]);
    }));

  test('lists the live instances and their values', () =>
    simulated(async (env, first, second) => {
      const told: string[] = [];
      const shown = (all: Instances<string>['all']): string => all.map(({ id, value }) => `${id}:${value}`).join(' ');
      const onChange = (all: Instances<string>['all']): void => void told.push(shown(all));
      const options = { ttlMs: 3000 };
      const a = await first.shared.register('web', 'one', { ...options, id: 'a' });
      const web = await second.shared.instances<string>('web', { onChange });
      expect(shown(web.all)).toBe('a:one');
      const b = await second.shared.register('web', 'two', { ...options, id: 'b' });
      await sleep(env, 60_000);
      a.update('three');
      await sleep(env, 1500);
      first.link.set('hold');
      await sleep(env, 6000);
      expect(shown(web.all)).toBe('b:two');
      first.link.set('pass');
      await sleep(env, 6000);
      expect(shown(web.all)).toBe('a:three b:two');
      await a.deregister();
      await b[Symbol.asyncDispose]();
      await sleep(env, 1500);
      expect(told).toEqual(['a:one', 'a:one b:two', 'a:three b:two', 'b:two', 'a:three b:two', 'b:two', '']);
      expect(await second.shared.backend.records.list('instances/')).toEqual([]);
    }));

  test('removes no instance because of an outage', () =>
    simulated(async (env, first, second) => {
      await first.shared.register('web', 1, { ttlMs: 3000 });
      let changes = 0;
      const web = await second.shared.instances('web', { onChange: () => (changes += 1) });
      await sleep(env, 1000);
      for (const { link } of [first, second]) link.set('cut');
      await sleep(env, 60_000);
      for (const { link } of [second, first]) link.set('pass');
      await sleep(env, 60_000);
      expect([web.all.length, changes]).toEqual([1, 1]);
    }));

  test('removes no instance if the backend returns with every TTL restarted, as etcd does', () =>
    simulated(async (env, first, second) => {
      await first.shared.register('web', 1, { ttlMs: 3000 });
      let changes = 0;
      const web = await second.shared.instances('web', { onChange: () => (changes += 1) });
      const [held] = await second.shared.locks();
      await second.shared.backend.leases.renew(held!.name, held!.token!, 20_000);
      for (const { link } of [first, second]) link.set('cut');
      await sleep(env, 10_000);
      for (const { link } of [second, first]) link.set('pass');
      await sleep(env, 60_000);
      expect([web.all.length, changes]).toEqual([1, 1]);
      expect((await second.shared.locks())[0]!.token).toBeGreaterThan(held!.token!);
    }));

  test('publishes an update that reuses its object, and no modification without an update', () =>
    simulated(async (env, first, second) => {
      const state = { load: 1 };
      const registration = await first.shared.register('web', state);
      const web = await second.shared.instances('web');
      state.load = 2;
      registration.update(state);
      state.load = 3;
      await sleep(env, 5000);
      expect(web.all[0]!.value).toEqual({ load: 2 });
    }));

  test('uses the TTL of the current instance, not that of a predecessor with the same id', () =>
    simulated(async (env, first, second) => {
      const earlier = await first.shared.register('web', 1, { id: 'a', ttlMs: 1000 });
      const counts: number[] = [];
      await second.shared.instances('web', { onChange: (all) => counts.push(all.length) });
      second.link.set('cut');
      await earlier.deregister();
      await first.shared.register('web', 1, { id: 'a', ttlMs: 60_000 });
      second.link.set('pass');
      await sleep(env, 60_000);
      expect(counts).toEqual([1]);
    }));

  test('drops an instance that is closed with a timeout of 0', () =>
    simulated(async (env, first, second) => {
      await first.shared.register('web', 1);
      await first.shared.close({ timeoutMs: 0 });
      await sleep(env, 1000);
      expect((await second.shared.instances('web')).all).toEqual([]);
    }));

  test('converges on the live instances under pauses, crashes and lost messages', async () => {
    for (let seed = 1n; seed <= 10n; seed++) await registryUnderFaults(seed);
  });

  test('refuses invalid arguments by name', async () => {
    const shared = memory();
    await expect(shared.register('a/b', 1)).rejects.toThrow('service must not contain "/"');
    await expect(shared.register('a', Symbol())).rejects.toThrow('value is a symbol');
    await expect(shared.register('a', 1, { ttlMs: 0 })).rejects.toThrow('ttlMs must be a number > 0');
    await expect(shared.instances('a', { pollMs: -1 })).rejects.toThrow('pollMs must be a number > 0');
    await expect(shared.register('a', 1, { id: 7 as never })).rejects.toThrow('id must be a string, not 7');
  });
});
