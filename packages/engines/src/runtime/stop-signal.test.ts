import { getEventListeners } from 'node:events';
import { expect, test, vi } from 'vitest';
import { simulated } from '../api/simulated.fixture.ts';
import { sleep } from './async/time.ts';

test('one signal stops a worker, a cron job, a registration and both kinds of watch', () =>
  simulated(async (shared, env) => {
    const stop = new AbortController();
    const { signal } = stop;
    const callback = vi.fn();
    shared.queue('q').work(callback, { signal });
    await shared.cron('c', { everyMs: 60_000, signal }, callback);
    await shared.register('web', 1, { signal });
    await shared.settings('s', { a: 1 }, { onChange: callback, signal });
    await shared.instances('api', { onChange: callback, signal });

    stop.abort();
    await shared.queue('q').add(1);
    await (await shared.settings('s', { a: 1 })).set({ a: 2 });
    await shared.register('api', 1);
    await sleep(env, 70_000);

    const registered = (await shared.instances('web')).all;
    expect({ calls: callback.mock.calls, registered }).toEqual({ calls: [], registered: [] });
  }));

test('a call whose signal has aborted starts nothing', () =>
  simulated(async (shared) => {
    const signal = AbortSignal.abort(new Error('too late'));
    await expect(shared.cron('c', { everyMs: 1000, signal }, () => {})).rejects.toBe(signal.reason);
    await expect(shared.ids('i', { signal })).rejects.toBe(signal.reason);
    expect(await shared.cronJobs()).toEqual([]);
  }));

test('closing the coordinator removes its listeners from the signal', () =>
  simulated(async (shared) => {
    const { signal } = new AbortController();
    shared.queue('q').work(() => {}, { signal });
    await shared.close();
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  }));
