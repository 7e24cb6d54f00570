import { AsyncLocalStorage } from 'node:async_hooks';
import type { CoordinatorOptions, FailedWork, WorkContext } from '@quorate/engines';
import { sandbox } from '@quorate/engines/testing';
import { expect, test } from 'vitest';
import { defineActor, startActors } from './index.ts';

const store = new AsyncLocalStorage<WorkContext>();
const tenant = (): unknown => store.getStore()?.['tenant'];
const HOOKS: CoordinatorOptions = {
  context: () => store.getStore(),
  around: ({ context }, next) => store.run(context, next),
  onWarning() {},
};
const BROKEN = new Error('broken');

const audit = defineActor('audit', {
  state: () => ({ tenants: [] as unknown[] }),
  calls: { note: (self) => void self.state.tenants.push(tenant()) },
  reads: { get: (self) => [...self.state.tenants, tenant()] },
});

const cart = defineActor('cart', {
  state: () => ({}),
  calls: {
    add(self, alarm: 'remind' | 'fail') {
      self.alarm(alarm, { delayMs: 60_000 });
      return tenant();
    },
  },
  alarms: {
    remind: (self) => self.send(audit, 'log').note(),
    fail() {
      throw BROKEN;
    },
  },
});

test('the context of a call passes to its alarms and their messages, through a crash and under a codec', async () => {
  await using box = sandbox();
  const encoded: string[] = [];
  const codec = {
    encode: (text: string) => `${encoded.push(text)}`,
    decode: (text: string) => encoded[Number(text) - 1]!,
  };
  const [first, second] = [box.instance({ ...HOOKS, codec }), box.instance({ ...HOOKS, codec })];
  await startActors(first, { cart, audit }, { shards: 1 });
  await box.advance(10_000);
  const actors = await startActors(second, { cart, audit }, { shards: 1 });
  expect(await box.result(store.run({ tenant: 'ann' }, () => actors.cart('7').add('remind')))).toBe('ann');
  await box.crash(first);
  await box.advance(300_000);
  expect(await store.run({ tenant: 'bob' }, () => actors.audit('log').get())).toEqual(['ann', 'bob']);
  expect(encoded.filter((text) => text.includes('tenant\\":\\"ann')).length).toBeGreaterThanOrEqual(2);
});

test('an alarm that keeps failing is reported once, with its error', async () => {
  await using box = sandbox();
  const failures: FailedWork[] = [];
  const actors = await startActors(box.instance({ ...HOOKS, onFailed: (each) => failures.push(each) }), {
    cart,
    audit,
  });
  await store.run({ tenant: 'ann' }, () => actors.cart('7').add('fail'));
  await box.advance(3_600_000);
  const work = { kind: 'actor', name: 'cart', id: '7', step: 'fail', attempt: 3, context: { tenant: 'ann' } };
  expect(failures).toEqual([{ ...work, state: 'stuck', error: BROKEN }]);
});

test("an around that hangs ends at the call's deadline, and does not block the actor", async () => {
  await using box = sandbox({ ioMaxMs: 0 });
  const nexts: (() => Promise<unknown>)[] = [];
  const around: CoordinatorOptions['around'] = (_, next) => (nexts.push(next) === 1 ? new Promise(() => {}) : next());
  const actors = await startActors(box.instance({ ...HOOKS, around }), { audit });
  await expect(box.result(actors.audit('log').note())).rejects.toMatchObject({ code: 'timed-out' });
  await expect(nexts[0]!()).rejects.toMatchObject({ code: 'timed-out' });
  expect(await box.result(actors.audit('log').get())).toHaveLength(1);
});
