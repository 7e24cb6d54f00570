import { AsyncLocalStorage } from 'node:async_hooks';
import { SagaRefusal } from '@quorate/patterns/transactions';
import { expect, expectTypeOf, test } from 'vitest';
import type { WorkflowScope } from '../definition/scope.ts';
import { DAY, permanent, simulated, untilAborted } from '../workflow.fixture.ts';
import type { Workflow } from './workflow.ts';

test('a run goes through steps, a signal, children and a sleep, and each step runs once', () =>
  simulated(async ({ shared, pass, warnings }) => {
    const keys: string[] = [];
    const shipping = shared.workflow('shipping', (wf, item: string) =>
      wf.step('send', ({ key }) => keys.push(key) && item),
    );
    const orders = shared.workflow('orders', async (wf, items: string[]) => {
      await wf.step('reserve', ({ key }) => keys.push(key));
      const payment = await wf.receive<{ amount: number }>('payment', { timeoutMs: DAY });
      const sent = await Promise.all(items.map((item) => wf.child(item, shipping, item)));
      await wf.sleep('before review', 3 * DAY);
      return { paid: payment?.amount, sent };
    });
    orders.work();
    shipping.work();
    await orders.start('7', ['lamp', 'a/b']);
    await orders.start('7', ['lamp', 'a/b']);
    await pass(1000);
    await orders.signal('7', 'payment', { amount: 20 });
    await pass(2 * DAY);
    expect(await orders.get('7')).toMatchObject({
      state: 'waiting',
      steps: [
        { type: 'step', name: 'reserve', state: 'done', result: 1 },
        { type: 'receive', state: 'done' },
        { type: 'child', state: 'done', child: { workflow: 'shipping', id: 'orders/7/lamp' } },
        { type: 'child', state: 'done', child: { id: 'orders/7/a%2Fb' } },
        { type: 'sleep', state: 'waiting', dueAt: expect.any(Date) },
      ],
    });
    await pass(DAY);
    expect(await orders.result('7')).toEqual({ paid: 20, sent: ['lamp', 'a/b'] });
    expect([keys.length, new Set(keys).size]).toEqual([3, 3]);
    expect((await shipping.get('orders/7/lamp'))?.parent).toEqual({ workflow: 'orders', id: '7' });
    expect(await shared.workflows()).toMatchObject([
      { name: 'orders', completed: 1 },
      { name: 'shipping', completed: 2 },
    ]);
    expect(warnings).toEqual([]);
  }));

test('values and their types are those once stored, on the first run too', () =>
  simulated(async ({ shared }) => {
    const dates = shared.workflow('dates', async (wf) => {
      const value = await wf.step('read', async () => ({ at: new Date(0), list: [new Date(0)], skip() {} }));
      expectTypeOf(value).toEqualTypeOf<{ at: Date; list: Date[] }>();
      expectTypeOf(wf.receive<number>).toBeCallableWith('name', { timeoutMs: 1 });
      return { type: typeof value.at, at: new Date(0) };
    });
    dates.work();
    await dates.start('1');
    const result = await dates.result('1');
    expectTypeOf(result.at).toEqualTypeOf<Date>();
    expect(result).toEqual({ type: 'object', at: new Date(0) });
  }));

test('a step is retried under one key, honours retryAfterMs, and throws after attemptsMax', () =>
  simulated(async ({ shared, env }) => {
    const attempts: unknown[] = [];
    const keys = new Set<string>();
    const start = env.clock.monotonic();
    const flaky = shared.workflow('flaky', (wf) => {
      const work = ({ key, attempt }: { key: string; attempt: number }): never => {
        keys.add(key);
        attempts.push([attempt, Math.round((env.clock.monotonic() - start) / 1000)]);
        throw Object.assign(new RangeError('busy'), {
          code: 'E_BUSY',
          retryAfterMs: attempts.length === 2 ? 60_000 : 0,
        });
      };
      return wf.step('call', work, { retryDelayMs: () => 5000 }).catch(({ name, code }) => [name, code]);
    });
    flaky.work();
    await flaky.start('1');
    expect(await flaky.result('1', { waitMaxMs: DAY })).toEqual(['RangeError', 'E_BUSY']);
    expect(attempts.join(' ')).toBe('1,0 2,5 2,65 3,70');
    expect(keys.size).toBe(1);
    expect((await flaky.get('1'))?.steps[0]?.failures).toHaveLength(4);
  }));

test('retryAfterMs uses attempts once a step has waited for a day', () =>
  simulated(async ({ shared }) => {
    const busy = Object.assign(new Error('busy'), { retryAfterMs: 1000 });
    const patient = shared.workflow('patient', (wf) => wf.step('call', () => Promise.reject(busy)));
    patient.work();
    await patient.start('1');
    await expect(patient.result('1', { waitMaxMs: 2 * DAY })).rejects.toMatchObject({ reason: 'run-failed' });
    const { startedAt, finishedAt, steps } = (await patient.get('1'))!;
    expect((+finishedAt! - +startedAt) / DAY).toBeCloseTo(1.03, 1);
    expect(steps[0]!.failures.length).toBeLessThan(250);
  }));

test('a step and its compensation run in the async context of their call', () =>
  simulated(async ({ shared }) => {
    const tenant = new AsyncLocalStorage<string>();
    const seen: unknown[] = [];
    const look = (): number => seen.push(tenant.getStore());
    const invoices = shared.workflow('invoices', async (wf) => {
      await Promise.all(
        ['north', 'south'].map((name) => tenant.run(name, () => wf.step('a', look, { compensate: look }))),
      );
      throw new Error('undo');
    });
    invoices.work();
    await invoices.start('1');
    await invoices.result('1').catch(() => {});
    tenant.disable();
    expect(seen).toEqual(['north', 'south', 'south', 'north']);
  }));

test('runMaxMs limits each attempt, not the run', () =>
  simulated(async ({ shared, pass }) => {
    const run = async (wf: WorkflowScope): Promise<unknown> => {
      for (const name of 'abc') await wf.step(name, () => pass(800));
      return wf.step('hangs', untilAborted, { attemptsMax: 1 }).catch(({ code }) => code);
    };
    const slow = shared.workflow('slow', run, { runMaxMs: 1000 });
    slow.work();
    await slow.start('1');
    expect(await slow.result('1')).toBe('timed-out');
  }));

test('a failure compensates in reverse order, including the failed step but not a refused one', () =>
  simulated(async ({ shared }) => {
    const undone: unknown[] = [];
    const keys: string[] = [];
    const compensate = ({ undoes, result }: { undoes: string; result: unknown }): void =>
      void undone.push([undoes, result]);
    const trips = shared.workflow('trips', async (wf) => {
      (await wf.step('flight', ({ key }) => ({ seat: keys.push(key) }), { compensate })).seat = 2;
      await wf.step('car', () => Promise.reject(new SagaRefusal('none left')), { compensate }).catch(() => {});
      await wf.step('hotel', ({ key }) => keys.push(key) && Promise.reject(permanent('no answer')), { compensate });
    });
    trips.work();
    await trips.start('1');
    await expect(trips.result('1')).rejects.toMatchObject({ reason: 'run-failed', cause: { message: 'no answer' } });
    expect(undone).toEqual([
      [keys[1], undefined],
      [keys[0], { seat: 1 }],
    ]);
    expect((await trips.list('failed')).runs).toMatchObject([{ id: '1', error: 'no answer' }]);
    expect((await trips.list('cancelled')).runs).toEqual([]);
  }));

test('a compensation that keeps failing makes the run stuck until it is redriven', () =>
  simulated(async ({ shared }) => {
    let isDown = true;
    const trips = shared.workflow('trips', async (wf) => {
      await wf.step('flight', () => {}, { compensate: () => (isDown ? Promise.reject(new Error('down')) : undefined) });
      throw new Error('sold out');
    });
    trips.work();
    await trips.start('1');
    await expect(trips.result('1', { waitMaxMs: DAY })).rejects.toMatchObject({ reason: 'run-stuck' });
    expect((await trips.get('1'))?.error).toBe('compensation "flight" keeps failing: down');
    isDown = false;
    expect(await trips.redrive('1')).toBe(true);
    await expect(trips.result('1')).rejects.toMatchObject({ reason: 'run-failed' });
  }));

test('a signal does not end the delay of a start, but a cancellation does', () =>
  simulated(async ({ shared, pass }) => {
    let steps = 0;
    const later = shared.workflow('later', (wf) => wf.step('a', () => steps++));
    later.work();
    await later.start('1', undefined, { delayMs: DAY });
    await later.signal('1', 'early');
    await pass(5000);
    expect(await later.get('1')).toMatchObject({ state: 'waiting', signals: [{ name: 'early' }] });
    await later.cancel('1');
    await expect(later.result('1')).rejects.toMatchObject({ reason: 'run-cancelled' });
    expect(steps).toBe(0);
  }));

test('terminate() stops a run and its children without compensation, and fails the call of its parent', () =>
  simulated(async ({ shared, pass }) => {
    let undone = 0;
    const leaf = shared.workflow('leaf', (wf) => wf.step('busy', untilAborted, { compensate: () => undone++ }));
    const middle = shared.workflow('middle', (wf) => wf.child('leaf', leaf, undefined));
    const root = shared.workflow('root', (wf) => wf.child('middle', middle, undefined).catch(({ code }) => code));
    for (const each of [leaf, middle, root]) each.work();
    await root.start('1');
    await pass(1000);
    expect([await middle.terminate('root/1/middle'), await middle.terminate('root/1/middle')]).toEqual([true, false]);
    expect(await root.result('1')).toBe('terminated');
    await pass(5000);
    expect({ leaves: (await leaf.list('terminated')).runs.length, undone }).toEqual({ leaves: 1, undone: 0 });
  }));

test('a parent learns of a child whose job was cancelled directly, or whose id had been used', () =>
  simulated(async ({ shared, pass }) => {
    const child = shared.workflow('child', (wf) => wf.receive('go'));
    const parent = shared.workflow('parent', (wf) => wf.child('c', child, undefined).catch(({ code }) => code));
    child.work();
    parent.work();
    await child.start('parent/1/c');
    await child.signal('parent/1/c', 'go', 'earlier');
    await child.result('parent/1/c');
    await parent.start('1');
    expect(await parent.result('1')).toBe('earlier');
    await parent.start('2');
    await pass(1000);
    const jobs = shared.queue('workflow/child');
    await jobs.cancel((await jobs.list('delayed')).jobs[0]!.id);
    await pass(DAY);
    expect(await parent.result('2')).toBe('terminated');
  }));

test('signals keep their order, are deduplicated, and are refused if no run can receive them', () =>
  simulated(async ({ shared }) => {
    const three = shared.workflow('three', async (wf) => [
      await wf.receive('n'),
      await wf.receive('n'),
      await wf.receive('n'),
    ]);
    await expect(three.signal('1', 'n', 0)).rejects.toMatchObject({ code: 'refused', reason: 'not-found' });
    await three.start('1');
    await Promise.all([1, 1, 2, 3].map((n) => three.signal('1', 'n', n, { dedupeKey: `${n}` })));
    three.work();
    expect(await three.result('1')).toEqual([1, 2, 3]);
    await three.signal('1', 'n', 3, { dedupeKey: '3' });
    await expect(three.signal('1', 'n', 4)).rejects.toMatchObject({ reason: 'run-finished' });
  }));

test('a waiting run frees its worker and a shared key, but keeps an ordered key', () =>
  simulated(async ({ shared, pass }) => {
    const begun: string[] = [];
    const waits = shared.workflow('waits', async (wf) => {
      await wf.step('begin', () => begun.push(wf.id));
      await wf.receive('go');
    });
    waits.work({ concurrentMax: 1 });
    for (const id of ['o1', 'o2']) await waits.start(id, undefined, { key: 'ordered' });
    for (const id of ['s1', 's2', 's3']) await waits.start(id, undefined, { key: 'shared', keyConcurrentMax: 2 });
    await pass(5000);
    expect(begun.toSorted()).toEqual(['o1', 's1', 's2', 's3']);
    await waits.signal('o1', 'go');
    await pass(5000);
    expect(begun.at(-1)).toBe('o2');
  }));

test.each<[string, (wf: WorkflowScope, pass: (ms: number) => Promise<void>) => Promise<unknown>, RegExp]>([
  ['awaits a timer of its own', (_, pass) => pass(10), /awaits something that is not a workflow call/],
  ['passes an invalid duration', (wf) => wf.sleep('s', Number.NaN), /wf.sleep\('s'\): ms must be a number/],
  ['misspells an option', (wf) => wf.step('s', () => {}, { compensat() {} } as never), /compensate/],
  ['returns what cannot be stored', async () => Symbol(), /result of the workflow is a symbol/],
  ['needs a transaction', (wf) => wf.transaction('t', () => {}), /memory has no transactions/],
])('a function that %s is stuck, and is not compensated', (_, body, error) =>
  simulated(async ({ shared, pass }) => {
    let undone = 0;
    const faulty = shared.workflow('faulty', async (wf) => {
      await wf.step('first', () => {}, { compensate: () => undone++ });
      return body(wf, pass);
    });
    faulty.work();
    await faulty.start('1');
    await pass(1000);
    expect({ ...(await faulty.get('1')), undone }).toMatchObject({
      state: 'stuck',
      error: expect.stringMatching(error),
      undone: 0,
    });
  }),
);

test('a child with the ordered key of its parent is refused', () =>
  simulated(async ({ shared }) => {
    const self: Workflow<void> = shared.workflow('self', (wf) => wf.child('c', self, undefined, { key: 'k' }));
    self.work();
    await self.start('1', undefined, { key: 'k' });
    await expect(self.result('1')).rejects.toThrow('would wait for the parent forever');
  }));

test('replay() finds the runs that new code could not continue, and runs no step', () =>
  simulated(async ({ shared, pass }) => {
    let steps = 0;
    const code = (name: string) => async (wf: WorkflowScope) => {
      await wf.step(name, () => steps++);
      await wf.receive('go');
      await wf.step('last', () => steps++);
    };
    const old = shared.workflow('orders', code('reserve'));
    const worker = old.work();
    await old.start('1');
    await pass(1000);
    await worker.stop();
    const history = JSON.parse(JSON.stringify(await old.history('1')));
    const mismatch = { id: '1', error: expect.stringContaining('step "reserve"') };
    expect(await shared.workflow('orders', code('hold')).replay()).toEqual({ checked: 1, mismatches: [mismatch] });
    expect((await shared.workflow('orders', code('hold'), { version: 2 }).replay(['1'])).mismatches).toHaveLength(1);
    const versioned = shared.workflow('orders', code('hold'), { version: 2, before: { 1: code('reserve') } });
    expect({ ...(await versioned.replay([history])), steps }).toEqual({ checked: 1, mismatches: [], steps: 1 });
  }));

test('a worker that stops lets the current step finish, and another continues after it', () =>
  simulated(async ({ shared, open, pass }) => {
    const log: string[] = [];
    const code = (who: string) => async (wf: WorkflowScope) => {
      for (const name of 'ab') await wf.step(name, () => pass(1000).then(() => log.push(who + name)));
    };
    const first = shared.workflow('w', code('1'));
    first.work();
    await first.start('1');
    await pass(500);
    await shared.close({ jobsMs: 60_000 });
    const second = open().shared.workflow('w', code('2'));
    second.work();
    await second.result('1', { waitMaxMs: 2000 });
    expect(log).toEqual(['1a', '2b']);
  }));

test('a step that a shutdown interrupts uses no attempt', () =>
  simulated(async ({ shared, open, pass }) => {
    const first = shared.workflow('w', (wf) => wf.step('a', untilAborted));
    first.work();
    await first.start('1');
    await pass(500);
    await shared.close();
    const second = open().shared.workflow('w', (wf) => wf.step('a', ({ attempt }) => attempt));
    second.work();
    expect(await second.result('1', { waitMaxMs: 2000 })).toBe(1);
  }));

test('invalid definitions and arguments are refused', () =>
  simulated(async ({ shared }) => {
    const run = async (): Promise<void> => {};
    const invalid = expect.objectContaining({ code: 'invalid-argument' });
    for (const name of ['', 'a/b']) expect(() => shared.workflow(name, run)).toThrow(invalid);
    for (const options of [{ version: 0 }, { before: { 1: run } }, { attemptsMax: 0 }, { unknown: 1 }])
      expect(() => shared.workflow('w', run, options)).toThrow(invalid);
    const valid = shared.workflow<unknown>('w', run);
    await expect(valid.start('', 1)).rejects.toEqual(invalid);
    await expect(valid.start('1', 'x'.repeat(2 ** 19))).rejects.toMatchObject({ reason: 'too-large' });
    await expect(valid.list('done' as never)).rejects.toEqual(invalid);
    await expect(valid.start('1', 1, { tx: {} as never })).rejects.toMatchObject({ code: 'unsupported' });
  }));

test('stopWhenEmpty() executes the runs that can make progress, and leaves those that wait', () =>
  simulated(async ({ shared }) => {
    const script = shared.workflow('script', (wf, waits: boolean) =>
      waits ? wf.receive('go') : wf.step('a', () => 1),
    );
    await Promise.all([script.start('1', false), script.start('2', true)]);
    await script.work().stopWhenEmpty();
    expect(await shared.workflows()).toMatchObject([{ completed: 1, waiting: 1, queued: 0 }]);
  }));
