/** The rules of docs/features/context.md as checks. */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { WorkContext, WorkOptions } from '@quorate/engines';
import { expect } from 'vitest';
import type { Trial } from './trial.fixture.ts';
import { encrypting } from './values.fixture.ts';

const ignore = (): void => {};

export const AROUND = {
  title: "Hooks: around wraps every handler, with the context of the handler's own caller",
  async run(trial: Trial): Promise<void> {
    const store = new AsyncLocalStorage<WorkContext>();
    const instance = trial.instance({
      codec: encrypting(),
      context: () => ({ tenant: store.getStore()?.['tenant'] }),
      around: ({ kind, name, context }, next) => store.run({ ...context, kind, name }, next),
    });
    const seen = new Map<string, WorkContext | undefined>();
    const started = await store.run({ tenant: 'the start-up' }, () =>
      trial.start(instance, (input) => void seen.set(input, store.getStore())),
    );
    const tenants = ['ann', 'bob', 'eve'];
    for (const tenant of tenants) store.run({ tenant }, () => void started.submit(tenant).catch(ignore));
    await trial.until('the handlers', () => seen.size === tenants.length);
    for (const [input, work] of seen) {
      expect(work?.['name'], 'the name that around has received').toEqual(expect.any(String));
      // No call adds the run of a cron job.
      expect(work?.['tenant'], `the context of ${input}`).toBe(work?.['kind'] === 'cron' ? undefined : input);
    }
  },
};

export const AROUND_FAILS = {
  title: 'Hooks: if around throws or does not call next, the work is retried',
  async run(trial: Trial): Promise<void> {
    const faults = [ignore, () => Promise.reject(Object.assign(new Error('no such tenant'), { retryable: false }))];
    const around: WorkOptions['around'] = ({ step }, next) => (step === 'schedule' ? next : (faults.shift() ?? next))();
    let calls = 0;
    const started = await trial.start(trial.instance({ around }), () => void calls++);
    void started.submit('ann').catch(ignore);
    await trial.until('the handler', () => calls > 0);
    expect(faults, 'the faults that around has not met').toEqual([]);
  },
};
