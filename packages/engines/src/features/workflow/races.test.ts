import { expect, expectTypeOf, test } from 'vitest';
import type { WorkflowScope } from './scope.ts';
import { DAY, permanent, simulated, untilAborted } from './workflow.fixture.ts';

const slowly = async (wf: WorkflowScope): Promise<void> => void (await wf.sleep('wait', 1000));

const paid = async (wf: WorkflowScope): Promise<boolean> => (await wf.receive('payment')) === 'paid';
const paidWithin = async (wf: WorkflowScope, depth: number): Promise<unknown> => {
  await undefined;
  return depth === 0 ? paid(wf) : paidWithin(wf, depth - 1);
};
const paidLater = async (wf: WorkflowScope): Promise<boolean> => {
  await wf.sleep('ask', 2000);
  return await paid(wf);
};
/** It begins to wait before it asks, and awaits the answer only afterwards. */
async function asking(wf: WorkflowScope, listen: (wf: WorkflowScope) => Promise<unknown>, afterMs?: number) {
  if (afterMs !== undefined) await wf.sleep('prepare', afterMs);
  const answer = listen(wf);
  if (afterMs === undefined) await undefined;
  await wf.sleep('ask', 6000);
  return await answer;
}
const payment = (wf: WorkflowScope): Promise<unknown> => wf.receive('payment');

test.each<[string, (wf: WorkflowScope) => Promise<unknown>]>([
  ['a race before it was awaited', (wf) => Promise.race([asking(wf, payment), slowly(wf)])],
  ['a race before it was called or awaited', (wf) => Promise.race([asking(wf, payment, 2000), slowly(wf)])],
  ['a race before its async function was awaited', (wf) => Promise.race([asking(wf, paid, 10), slowly(wf)])],
  [
    'a race before its then() was awaited',
    (wf) => Promise.race([asking(wf, () => payment(wf).then(String)), slowly(wf)]),
  ],
  [
    'a race of a generator',
    (wf) => {
      function* members(): Generator<Promise<unknown>> {
        yield payment(wf);
        yield slowly(wf);
      }
      return Promise.race(members());
    },
  ],
  ['a race in an async function', (wf) => Promise.race([paid(wf), slowly(wf)])],
  ['a race in deeply nested async functions', (wf) => Promise.race([paidWithin(wf, 10_000), slowly(wf)])],
  ['a race before its async function has called it', (wf) => Promise.race([paidLater(wf), slowly(wf)])],
  ['a race within Promise.allSettled', (wf) => Promise.race([Promise.allSettled([paid(wf)]), slowly(wf)])],
  ['a race within wf.race()', (wf) => Promise.race([wf.race([paid]), slowly(wf)])],
  ['wf.race() in then()', (wf) => wf.race([wf.sleep('ask', 1).then(() => wf.receive('payment')), slowly])],
  ['a race', (wf) => Promise.race([wf.receive('payment'), wf.sleep('wait', 1000)])],
  ['a race with a timeout', (wf) => Promise.race([wf.receive('payment', { timeoutMs: DAY }), wf.sleep('wait', 1000)])],
  ['a race behind then()', (wf) => Promise.race([wf.receive('payment').then(String).finally(String), slowly(wf)])],
  ['a race within Promise.all', (wf) => Promise.race([Promise.all([wf.receive('payment')]), slowly(wf)])],
  [
    'a race of an iterator',
    (wf) =>
      Promise.race(
        new Map([
          [1, wf.receive('payment')],
          [2, slowly(wf)],
        ]).values(),
      ),
  ],
  ['Promise.any', (wf) => Promise.any([wf.receive('payment'), slowly(wf)])],
  [
    'a failed Promise.all',
    (wf) => Promise.all([wf.receive('payment'), wf.step('a', () => Promise.reject(permanent('no')))]).catch(() => {}),
  ],
  ['wf.race()', (wf) => wf.race([wf.receive('payment').then(String), wf.sleep('wait', 1000)])],
  ['wf.race() in a function', (wf) => wf.race([async (wf) => void (await wf.receive('payment')), slowly])],
])('a receive that has lost %s leaves its signal to a later one, also in a replay', (_, lose) =>
  simulated(async ({ shared, pass, warnings }) => {
    const orders = shared.workflow('orders', async (wf) => {
      await lose(wf);
      await wf.sleep('between', 10_000);
      return wf.receive('payment');
    });
    const worker = orders.work();
    await orders.start('1');
    await pass(5000);
    await orders.signal('1', 'payment', 'paid');
    await pass(1000);
    await worker.stop();
    orders.work();
    expect([await orders.result('1'), warnings]).toEqual(['paid', []]);
    expect((await orders.replay(['1'])).mismatches).toEqual([]);
  }),
);

test('a receive that has lost a race gets its signal if it is awaited again, although its timeout has passed', () =>
  simulated(async ({ shared, pass }) => {
    const orders = shared.workflow('orders', async (wf) => {
      const payment = wf.receive('payment', { timeoutMs: 5000 });
      await Promise.race([payment, wf.sleep('wait', 1000)]);
      await wf.sleep('between', 10_000);
      return await payment;
    });
    orders.work();
    await orders.start('1');
    await pass(3000);
    await orders.signal('1', 'payment', 'paid');
    expect(await orders.result('1')).toBe('paid');
  }));

test('a receive that has lost a race still takes a signal for a listener of its own', () =>
  simulated(async ({ shared, pass }) => {
    const trials = shared.workflow('trials', async (wf) => {
      const seen: unknown[] = [];
      const upgrade = wf.receive('upgrade');
      void upgrade.then((plan) => seen.push(plan));
      await Promise.race([upgrade, wf.sleep('wait', 1000)]);
      await wf.sleep('trial', 10_000);
      return seen;
    });
    trials.work();
    await trials.start('1');
    await pass(3000);
    await trials.signal('1', 'upgrade', 'gold');
    expect(await trials.result('1')).toEqual(['gold']);
  }));

test('a reused promise, a timeout and receives that overlap get their signals in order', () =>
  simulated(async ({ shared, pass, warnings }) => {
    const reminders = shared.workflow('reminders', async (wf) => {
      let rounds = 0;
      const payment = wf.receive('payment');
      while (!(await Promise.race([payment, wf.sleep('wait', 2000)]))) rounds++;
      while (!(await wf.receive('approval', { timeoutMs: 2000 }))) rounds++;
      const first = wf.receive('vote');
      await wf.sleep('wait', 100);
      const second = wf.receive('vote');
      return [rounds, await first, await second];
    });
    reminders.work();
    await reminders.start('1');
    for (const [index, name] of ['payment', 'approval', 'vote', 'vote'].entries()) {
      await pass(5000);
      await reminders.signal('1', name, index + 1);
    }
    expect([await reminders.result('1'), warnings]).toEqual([[4, 3, 4], []]);
  }));

test('an async function that has lost a race gets its signal when it is awaited again', () =>
  simulated(async ({ shared, pass }) => {
    const orders = shared.workflow('orders', async (wf) => {
      const payment = paid(wf);
      while (!(await Promise.race([payment, slowly(wf)]))) await wf.step('remind', () => pass(5000));
      return 'done';
    });
    orders.work();
    await orders.start('1');
    await pass(3000);
    await orders.signal('1', 'payment', 'paid');
    expect(await orders.result('1')).toBe('done');
  }));

test('an async function beside a race, and a loser of wf.race() that cleans up, still take their signals', () =>
  simulated(async ({ shared, pass }) => {
    const orders = shared.workflow('orders', async (wf) => {
      const seen: unknown[] = [];
      const loser = paidLater(wf);
      void (async () => seen.push(await wf.receive('note')))();
      await Promise.race([loser, slowly(wf)]);
      const build = (wf: WorkflowScope): Promise<unknown> =>
        wf.receive('built').catch(async () => seen.push(await wf.receive('stopped', { cleanup: true })));
      await wf.race([build, slowly]);
      await wf.sleep('rest', 10_000);
      return seen;
    });
    orders.work();
    await orders.start('1');
    await pass(5000);
    for (const name of ['note', 'stopped']) await orders.signal('1', name, name);
    expect(await orders.result('1')).toEqual(['note', 'stopped']);
  }));

test('a receive that is not awaited yet keeps its place, unless its own function has lost a race', () =>
  simulated(async ({ shared, pass }) => {
    const votes = shared.workflow('votes', async (wf) => {
      const first = payment(wf);
      const loser = asking(wf, payment);
      const second = payment(wf);
      await Promise.race([loser, slowly(wf)]);
      const third = await payment(wf);
      return [await first, await second, third, await loser];
    });
    votes.work();
    await votes.start('1');
    await pass(3000);
    for (const value of [1, 2, 3, 4]) await votes.signal('1', 'payment', value);
    expect(await votes.result('1')).toEqual([1, 2, 3, 4]);
  }));

test('await and then() continue in the order in which they were used', () =>
  simulated(async ({ shared }) => {
    const orders = shared.workflow('orders', async (wf) => {
      const seen: number[] = [];
      const step = wf.step('a', () => {});
      const awaiting = async (number: number): Promise<void> => {
        await step;
        seen.push(number);
      };
      for (const first of [1, 4])
        await Promise.all([awaiting(first), step.then(() => seen.push(first + 1)), awaiting(first + 2)]);
      return seen;
    });
    orders.work();
    await orders.start('1');
    expect(await orders.result('1')).toEqual([1, 2, 3, 4, 5, 6]);
  }));

test('wf.race() settles before its losers have ended, and lets them clean up', () =>
  simulated(async ({ shared, pass }) => {
    const log: string[] = [];
    const child = shared.workflow('child', (wf) => wf.receive<boolean>('never'));
    const build = async (wf: WorkflowScope): Promise<number> => {
      try {
        await wf.step('create', () => pass(20_000).then(() => log.push('created')));
        return await wf.step('build', () => log.push('built'));
      } finally {
        await wf.step('delete', () => log.push('deleted'), { cleanup: true });
      }
    };
    const builds = shared.workflow('builds', async (wf) => {
      const winner = await wf.race([
        build,
        wf.sleep('limit', 5000).then(() => 'late'),
        wf.child('c', child, undefined),
      ]);
      expectTypeOf(winner).toEqualTypeOf<number | string | boolean>();
      await wf.step('report', () => log.push('reported'));
      return winner;
    });
    for (const each of [builds, child]) each.work();
    await builds.start('1');
    expect([await builds.result('1'), log]).toEqual(['late', ['reported', 'created', 'deleted']]);
    expect((await child.get('builds/1/c'))?.state).toBe('cancelled');
  }));

test.each<[string, (wf: WorkflowScope) => Promise<unknown>]>([
  ['the promise of an async function', (wf) => wf.race([slowly(wf)])],
  ['a function without a parameter', (wf) => wf.race([() => slowly(wf)])],
  ['no members', (wf) => wf.race([])],
])('wf.race() refuses %s', (_, run) =>
  simulated(async ({ shared }) => {
    const racing = shared.workflow('racing', run);
    racing.work();
    await racing.start('1');
    await expect(racing.result('1')).rejects.toThrow('is stuck: wf.race(): ');
  }),
);

test('a loser that ignores its signal, or a child without a worker, delays the result only briefly', () =>
  simulated(async ({ shared, pass, warnings }) => {
    const child = shared.workflow('child', (wf) => wf.step('a', untilAborted));
    const quotes = shared.workflow('quotes', (wf) =>
      Promise.race([wf.step('ask', () => pass(600_000)), wf.child('c', child, undefined), wf.sleep('patience', 1000)]),
    );
    quotes.work();
    await quotes.start('1');
    await quotes.result('1', { waitMaxMs: 7000 });
    child.work();
    await expect(child.result('quotes/1/c')).rejects.toMatchObject({ reason: 'run-cancelled' });
    expect(warnings).toEqual([]);
  }));

test('a step that is not awaited is cancelled, and reported', () =>
  simulated(async ({ shared, warnings }) => {
    let attempts = 0;
    const orders = shared.workflow('orders', async (wf) => void wf.step('send receipt', () => attempts++));
    orders.work();
    await orders.start('1');
    await orders.result('1');
    expect([attempts, (await orders.get('1'))?.steps[0]?.state]).toEqual([0, 'abandoned']);
    expect(warnings).toEqual([expect.stringContaining('without awaiting step "send receipt"')]);
  }));

test('the combinators of Promise are the native ones outside the function', () =>
  simulated(async ({ shared }) => {
    const combinators = (): unknown[] => [Promise.race, Promise.any, Promise.all, Promise.allSettled];
    const before = combinators();
    const orders = shared.workflow('orders', (wf) => wf.step('a', () => void expect(combinators()).toEqual(before)));
    orders.work();
    await orders.start('1');
    await orders.result('1');
    expect(combinators()).toEqual(before);
  }));
