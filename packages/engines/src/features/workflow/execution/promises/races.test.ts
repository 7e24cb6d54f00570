import { expect, expectTypeOf, test, vi } from 'vitest';
import type { WorkflowScope } from '../../definition/scope.ts';
import type { WorkflowRunInfo } from '../../queries/run-info.ts';
import { DAY, permanent, type Setting, simulated, untilAborted } from '../../workflow.fixture.ts';

type Lose = (wf: WorkflowScope) => Promise<unknown>;

const builtInRace = Promise.race;
const savedRace = Promise.race.bind(Promise);
const payment: Lose = (wf) => wf.receive('payment');
const wait: Lose = (wf) => wf.sleep('wait', 1000);
const slowly = async (wf: WorkflowScope): Promise<void> => void (await wait(wf));
const paid = async (wf: WorkflowScope): Promise<boolean> => (await wf.receive('payment')) === 'paid';
const paidLater = async (wf: WorkflowScope): Promise<boolean> => {
  await wf.sleep('ask', 2000);
  return await paid(wf);
};
/** It begins to wait before it asks, and awaits the answer only afterwards. */
async function asking(wf: WorkflowScope): Promise<unknown> {
  const answer = payment(wf);
  await wf.sleep('ask', 60_000);
  return await answer;
}
async function raceLater(wf: WorkflowScope, member: Promise<unknown>): Promise<unknown> {
  await wf.step('ask', () => {});
  return Promise.race([member, slowly(wf)]);
}
const withTimeout = (wf: WorkflowScope, member: Promise<unknown>): Promise<unknown> =>
  new Promise((resolve, reject) => {
    member.then(resolve, reject);
    void wait(wf).then(() => resolve('late'));
  });
function raced(member: Promise<unknown>): Promise<unknown> {
  void Promise.race([member]);
  return member;
}
const firstOf = (...members: Promise<unknown>[]): Promise<unknown> =>
  new Promise((resolve, reject) => {
    for (const member of members) member.then(resolve, reject);
  });
const firstOfWrapped = (...members: Promise<unknown>[]): Promise<unknown> =>
  new Promise((resolve) => {
    for (const member of members) void member.then((value) => resolve(value));
  });

/** Loses a race at 1 s, and waits for the payment again from 11 s. Returns the run after it has been signalled. */
async function afterLosing({ shared, pass }: Setting, lose: Lose, signalAtMs: number): Promise<WorkflowRunInfo> {
  const orders = shared.workflow('orders', async (wf) => {
    await lose(wf);
    await wf.sleep('between', 10_000);
    return payment(wf);
  });
  const worker = orders.work();
  await orders.start('1');
  await pass(signalAtMs - 1000);
  await worker.stop();
  orders.work();
  await pass(1000);
  await orders.signal('1', 'payment', 'paid');
  await pass(20_000);
  expect((await orders.replay(['1'])).mismatches).toEqual([]);
  return (await orders.get('1'))!;
}

test.each<[string, Lose]>([
  ['a race', (wf) => Promise.race([payment(wf), wait(wf)])],
  ['a race with a timeout', (wf) => Promise.race([wf.receive('payment', { timeoutMs: DAY }), wait(wf)])],
  ['a race behind then()', (wf) => Promise.race([payment(wf).then(String).finally(String), wait(wf).then(String)])],
  ['a race of an iterator', (wf) => Promise.race([payment, wait].values().map((call) => call(wf)))],
  ['a saved Promise.race', (wf) => savedRace([payment(wf), wait(wf)])],
  ['a race that is built by hand', (wf) => firstOf(payment(wf), wait(wf))],
  ['a race within wf.race()', (wf) => Promise.race([wf.race([paidLater]), wait(wf)])],
  ['Promise.any', (wf) => Promise.any([payment(wf), wait(wf)])],
  [
    'a failed Promise.all',
    (wf) => Promise.all([payment(wf), wf.step('a', () => Promise.reject(permanent('no')))]).catch(() => {}),
  ],
  [
    'a failed Promise.all in an async function',
    (wf) => Promise.all([paid(wf), wf.step('a', () => Promise.reject(permanent('no')))]).catch(() => {}),
  ],
  ['wf.race()', (wf) => wf.race([payment(wf).then(String), wait(wf)])],
  ['wf.race() in then()', (wf) => wf.race([wf.sleep('ask', 1).then(() => payment(wf)), slowly])],
  ['wf.race() in a function', (wf) => wf.race([paid, slowly])],
  ['in an async function', (wf) => Promise.race([paid(wf), wait(wf)])],
  ['against an async function', (wf) => Promise.race([payment(wf), slowly(wf)])],
  ['between async functions', (wf) => Promise.race([paid(wf), slowly(wf)])],
  ['Promise.any of async functions', (wf) => Promise.any([paid(wf), slowly(wf)])],
  ['before it was called', (wf) => Promise.race([paidLater(wf), slowly(wf)])],
  ['behind an async callback', (wf) => Promise.race([wf.sleep('ask', 1).then(() => paid(wf)), wait(wf)])],
  ['within Promise.allSettled', (wf) => Promise.race([Promise.allSettled([payment(wf)]), wait(wf)])],
  ['that began later', (wf) => raceLater(wf, paid(wf))],
])('a receive that has lost %s leaves its signal to a later one, also in a replay', (_, lose) =>
  simulated(async (setting) => {
    expect([(await afterLosing(setting, lose, 5000)).result, setting.warnings]).toEqual(['paid', []]);
  }),
);

test.each<[string, Lose]>([
  ['in an async function', (wf) => Promise.race([paid(wf), wait(wf)])],
  ['that is built by hand', (wf) => firstOf(paidLater(wf), slowly(wf))],
  ['before it was awaited', (wf) => Promise.race([asking(wf), slowly(wf)])],
  ['with callbacks of its own', (wf) => firstOfWrapped(payment(wf), wait(wf))],
])('the latest receive gets the signal if another has lost a race %s', (_, lose) =>
  simulated(async (setting) => {
    expect((await afterLosing(setting, lose, 15_000)).result).toBe('paid');
  }),
);

const shipping: Lose = async (wf) => wf.step(String(await payment(wf)), () => expect.unreachable());

test.each<[string, Lose, (wf: WorkflowScope, member: Promise<unknown>) => Promise<unknown>, object?]>([
  ['a timeout that is built by hand', payment, withTimeout],
  ['such a timeout in an async function', paid, withTimeout],
  ['such a timeout before it waits', paidLater, withTimeout, { fromStep: 'ask' }],
  ['a race that is built by hand', paid, (wf, member) => firstOf(member, wait(wf))],
  ['a race with callbacks of its own', payment, (wf, member) => firstOfWrapped(member, wait(wf))],
  ['a saved Promise.race', paid, (wf, member) => savedRace([member, wait(wf)])],
  ['a race, and would run a step', shipping, (wf, member) => Promise.race([member, slowly(wf)])],
  ['a timeout, and would run a step', shipping, withTimeout],
])('a run is stuck, and keeps the signal, if a receive may have lost %s', (_, member, race, options = {}) =>
  simulated(async ({ shared, pass }) => {
    const define = (lose: Lose) =>
      shared.workflow('orders', async (wf) => {
        await lose(wf);
        await wf.sleep('between', 10_000);
        return payment(wf);
      });
    const orders = define((wf) => race(wf, member(wf)));
    const worker = orders.work();
    await orders.start('1');
    await pass(5000);
    await orders.signal('1', 'payment', 'paid');
    await expect(orders.result('1')).rejects.toThrow(/is stuck: receive "payment" .* use wf.race\(\)/);
    expect((await orders.get('1'))?.signals).toMatchObject([{ value: 'paid' }]);
    await worker.stop();
    define((wf) => wf.race([member, wait(wf)])).work();
    await orders.redrive('1', options);
    expect(await orders.result('1')).toBe('paid');
  }),
);

test.each<[string, Lose, unknown]>([
  ['Promise.race', (wf) => Promise.race([paid(wf), slowly(wf)]), { state: 'completed', result: 'paid' }],
  ['a timeout that is built by hand', (wf) => withTimeout(wf, paid(wf)), { state: 'stuck', restarts: 0 }],
])('a restart does not drop a signal that has gone to the loser of %s', (_, lose, expected) =>
  simulated(async ({ shared, pass }) => {
    const orders = shared.workflow('orders', async (wf, isFirst: boolean) => {
      if (!isFirst) return payment(wf);
      await lose(wf);
      await wf.sleep('between', 10_000);
      return wf.restart(false);
    });
    orders.work();
    await orders.start('1', true);
    await pass(5000);
    await orders.signal('1', 'payment', 'paid');
    await pass(10_000);
    expect(await orders.get('1')).toMatchObject(expected as object);
  }),
);

test('a run that ends lists the signal that has gone to a loser', () =>
  simulated(async ({ shared, pass, warnings }) => {
    const orders = shared.workflow('orders', async (wf) => {
      await Promise.race([paid(wf), slowly(wf)]);
      await wf.sleep('between', 10_000);
    });
    orders.work();
    await orders.start('1');
    await pass(5000);
    await orders.signal('1', 'payment', 'paid');
    await orders.result('1');
    expect((await orders.get('1'))?.signals).toMatchObject([{ value: 'paid' }]);
    expect(warnings).toEqual([expect.stringContaining('without receiving 1 signal')]);
  }));

test.each<[string, (wf: WorkflowScope, member: Promise<unknown>) => Promise<unknown>]>([
  ['Promise.race', (wf, member) => Promise.race([member, wait(wf)])],
  ['a timeout that is built by hand', withTimeout],
])('listeners get their signals in time beside a wait in %s', (_, race) =>
  simulated(async ({ shared, pass, warnings }) => {
    const carts = shared.workflow('carts', async (wf) => {
      const seen: unknown[] = [];
      let wake = (): void => {};
      void wf.receive('note').then((note) => seen.push(note));
      void (async () => {
        for (;;) {
          seen.push(await wf.receive('item'));
          wake();
        }
      })();
      for (let round = 0; round < 2; round++) {
        await race(wf, new Promise<void>((resolve) => (wake = resolve)));
        await (round === 0 ? wf.step('work', () => pass(10_000)) : wf.sleep('rest', 10_000));
        seen.push(round);
      }
      return seen;
    });
    carts.work();
    await carts.start('1');
    for (const [index, name] of ['item', 'note', 'item', 'item', 'item'].entries()) {
      await pass(index === 3 ? 2500 : 3000);
      await carts.signal('1', name, name);
    }
    expect([await carts.result('1'), warnings]).toEqual([['item', 'note', 'item', 0, 'item', 'item', 1], []]);
  }),
);

test('async functions that are awaited together share the signals of one name', () =>
  simulated(async ({ shared, pass }) => {
    const votes = shared.workflow('votes', (wf) => {
      const pause = async (ms: number): Promise<unknown> => wf.sleep('ask', ms);
      const vote = async (ms: number): Promise<unknown> => {
        await pause(ms);
        await pause(ms);
        return wf.receive('vote');
      };
      return Promise.all([1000, 3000, 5000].map(vote));
    });
    votes.work();
    await votes.start('1');
    for (const index of [0, 1, 2]) await pass(4000).then(() => votes.signal('1', 'vote', index));
    expect(await votes.result('1')).toEqual([0, 1, 2]);
  }));

test('a receive that an async function makes after it has lost against a sleep does not count as the latest', () =>
  simulated(async ({ shared, pass }) => {
    const orders = shared.workflow('orders', async (wf) => {
      await Promise.race([paidLater(wf), wait(wf)]);
      return await payment(wf);
    });
    orders.work();
    await orders.start('1');
    await pass(5000);
    await orders.signal('1', 'payment', 'paid');
    expect(await orders.result('1')).toBe('paid');
  }));

test('a signal that comes during a step is kept from an async function that has lost against a sleep', () =>
  simulated(async ({ shared, pass }) => {
    const orders = shared.workflow('orders', async (wf) => {
      while (!(await Promise.race([paid(wf), wait(wf)]))) await wf.step('remind', () => pass(5000));
      return 'done';
    });
    orders.work();
    await orders.start('1');
    await pass(3000);
    await orders.signal('1', 'payment', 'paid');
    expect(await orders.result('1')).toBe('done');
  }));

test('receives that have not been awaited yet, or are awaited together, get their signals in order', () =>
  simulated(async ({ shared, pass }) => {
    const votes = shared.workflow('votes', async (wf) => {
      const all = [];
      for (let count = 0; count < 4; count++) {
        all.push(wf.receive('vote'));
        await wait(wf);
      }
      return Promise.all(all);
    });
    votes.work();
    await votes.start('1');
    for (const [index, ms] of [2500, 1000, 5000, 0].entries()) {
      await pass(ms);
      await votes.signal('1', 'vote', index);
    }
    expect(await votes.result('1')).toEqual([0, 1, 2, 3]);
  }));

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

test.each<[string, Lose]>([
  ['returns', paid],
  ['runs a step', (wf) => paid(wf).then(() => wf.step('ship', () => true))],
])('an async function that has lost a race keeps its signal if it is awaited again, and %s', (_, member) =>
  simulated(async ({ shared, pass }) => {
    const orders = shared.workflow('orders', async (wf) => {
      const first = member(wf);
      while (!(await Promise.race([first, wait(wf)]))) await wf.step('remind', () => pass(5000));
      return (await wf.receive('payment', { timeoutMs: 1000 })) ?? 'done';
    });
    orders.work();
    await orders.start('1');
    await pass(3000);
    await orders.signal('1', 'payment', 'paid');
    expect(await orders.result('1')).toBe('done');
  }),
);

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
  ['such a promise that has been in a race', (wf) => wf.race([raced(slowly(wf))])],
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

test('a function resumes in the same order as with plain promises, and leaves the built-in Promise in place', () =>
  simulated(async ({ shared }) => {
    const run = async (call: Promise<unknown>): Promise<unknown[]> => {
      const seen: unknown[] = [];
      const inner = async (): Promise<unknown> => await call;
      const uses = [
        call,
        inner(),
        (async () => call)(),
        call.then(() => call),
        call.finally(String),
        call.catch(String),
      ];
      uses.push(Promise.race([inner(), inner()]), Promise.any([call.then(inner)]));
      uses.push(Promise.race([call]), Promise.all([call]), Promise.any([call]), Promise.allSettled([call]));
      const count = async (): Promise<void> => {
        await call;
        for (let tick = 0; tick < 8; tick++) seen.push(await `tick ${tick}`);
      };
      await Promise.all([count(), ...uses.map(async (use, index) => [await use, seen.push(index)])]);
      const isPlain = Object.getPrototypeOf(inner()) === Promise.prototype;
      return [...seen, isPlain, Promise.race.name];
    };
    const orders = shared.workflow('orders', (wf) => run(wf.step('a', () => {})));
    orders.work();
    await orders.start('1');
    const { promise, resolve } = Promise.withResolvers<void>();
    const plain = run(promise);
    const result = await orders.result('1');
    resolve();
    expect([result, Promise.race]).toEqual([await plain, builtInRace]);
  }));

test('a worker refuses to start if the global Promise has been replaced', () =>
  simulated(async ({ shared }) => {
    const orders = shared.workflow('orders', async () => {});
    vi.stubGlobal('Promise', class extends Promise<unknown> {});
    try {
      expect(() => orders.work()).toThrow('the global Promise has been replaced');
    } finally {
      vi.unstubAllGlobals();
    }
  }));

test('a worker refuses to start if it cannot see the members of Promise.race', () =>
  simulated(async ({ shared }) => {
    const orders = shared.workflow('orders', async () => {});
    Object.defineProperty(Promise, 'race', { writable: false });
    try {
      expect(() => orders.work()).toThrow('the global Promise is frozen');
    } finally {
      Object.defineProperty(Promise, 'race', { writable: true });
    }
  }));
