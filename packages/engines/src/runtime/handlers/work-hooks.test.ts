import { AsyncLocalStorage } from 'node:async_hooks';
import { describe, expect, test, vi } from 'vitest';
import { joinBody, splitBody } from '../../features/outbox/stored-body.ts';
import { sandbox } from '../../testing/sandbox.ts';
import type { CoordinatorOptions } from '../options.ts';
import type { Codec } from '../values/codec.ts';
import type { FailedWork, WorkContext } from './work.ts';

const store = new AsyncLocalStorage<WorkContext>();
const tenant = (): unknown => store.getStore()?.['tenant'];
const as = <T>(name: unknown, call: () => T): T => store.run({ tenant: name }, call);

/** A sandbox whose instances pass the tenant on, and collect their failures and warnings. */
function scene({ repeat = false } = {}) {
  const box = sandbox({ ioMaxMs: 0, repeat });
  const [failures, warnings] = [[] as FailedWork[], [] as string[]];
  const open = (options: CoordinatorOptions = {}) =>
    box.instance({
      context: () => ({ tenant: tenant() }),
      around: ({ context }, next) => store.run(context, next),
      onFailed: (failure) => failures.push(failure),
      onWarning: ({ message }) => warnings.push(message),
      ...options,
    });
  return { box, open, failures, warnings, [Symbol.asyncDispose]: () => box.close() };
}

/** It encodes with the first of `keys`, and can decode with any. */
const codecWith = (keys: string[]): Codec => ({
  encode: (text) => `${keys[0]} ${btoa(text)}`,
  decode(text) {
    const [key, encoded] = text.split(' ');
    if (!keys.includes(key!)) throw new Error(`no key ${key}`);
    return atob(encoded!);
  },
});

function throwing(error: unknown): () => never {
  return () => {
    throw error;
  };
}

describe('context', () => {
  test.each([
    ['throws', throwing(new Error('no request')), { reason: 'hook-failed', cause: { message: 'no request' } }],
    ['is async', () => Promise.reject(new Error('late')), { code: 'invalid-argument' }],
    ['returns a string', () => 'acme', { code: 'invalid-argument' }],
    ['returns a map', () => new Map([['tenant', 'acme']]), { code: 'invalid-argument' }],
    ['returns too much', () => ({ claims: 'x'.repeat(5000) }), { reason: 'too-large' }],
  ])('if it %s, the call is refused and stores nothing', async (_, context, refusal) => {
    await using own = scene();
    const shared = own.open({ context: context as never });
    const [queue, stream, workflow] = [shared.queue('q'), shared.stream('s'), shared.workflow('w', async () => {})];
    const calls = [
      queue.add(1),
      queue.addMany([{ data: 1 }]),
      queue.schedules.put('daily', { everyMs: 86_400_000 }),
      stream.append([{ key: 'k', body: 1 }]),
      workflow.start('7'),
      shared.outbox('o').send(undefined, { key: 'k', body: 1 }),
      shared.sagas('s', [{ name: 'step', run: () => 1 }]).run('7', null),
    ];
    const refused = { status: 'rejected', reason: { outcome: 'not-applied', ...refusal } };
    expect(await Promise.allSettled(calls)).toMatchObject(calls.map(() => refused));
    expect([(await queue.counts()).waiting, await workflow.get('7'), await shared.outboxes()]).toEqual([
      0,
      undefined,
      [],
    ]);
  });

  test('keeps the types of its values, and each attempt gets its own copy', async () => {
    await using own = scene();
    const queue = own.open({ context: () => ({ since: new Date(7), roles: ['admin'] }) }).queue('q');
    const seen: unknown[] = [];
    queue.work(({ attempt }) => {
      seen.push(structuredClone(store.getStore()));
      (store.getStore()!['roles'] as string[]).pop();
      if (attempt === 1) throw new Error('try again');
    });
    await own.box.result(queue.result(await queue.add(1)));
    expect(seen).toEqual(Array(2).fill({ since: new Date(7), roles: ['admin'] }));
  });

  test('passes from an event to the runs and jobs that it starts, also from one batch', async () => {
    await using own = scene();
    const shared = own.open();
    const events = shared.stream<string>('events', { partitions: 1 });
    const welcome = shared.workflow('welcome', (wf) => wf.step('read', tenant));
    const receipts = shared.queue('receipts');
    for (const name of ['ann', 'bob', undefined]) await as(name, () => events.append([{ key: 'k', body: `${name}` }]));
    as('the start-up', () => {
      welcome.on(events, ({ body }) => ({ start: body }), { from: 'earliest' });
      receipts.on(events, ({ body }) => ({ id: body, data: 1 }), { from: 'earliest' });
      welcome.work();
      receipts.work(tenant);
    });
    await own.box.advance(5000);
    for (const owner of [welcome, receipts])
      expect(await Promise.all(['ann', 'bob', 'undefined'].map((id) => owner.result(id)))).toEqual([
        'ann',
        'bob',
        undefined,
      ]);
  });

  test("of each event reaches a trigger's function, which is wrapped once", async () => {
    await using own = scene();
    const [wrapped, seen] = [[] as unknown[], [] as unknown[]];
    const shared = own.open({
      around({ kind, id, group, context }, next) {
        wrapped.push(`${kind} ${id} ${group}`);
        return store.run(context, next);
      },
    });
    const events = shared.stream('events');
    for (const id of ['ann', 'bob']) await as(id, () => events.append([{ id, key: 'k', body: 1 }]));
    shared.queue('receipts').on(events, () => void seen.push(tenant()), { from: 'earliest' });
    await own.box.advance(5000);
    expect(seen).toEqual(['ann', 'bob']);
    expect(wrapped).toEqual(['stream ann receipts', 'stream bob receipts']);
  });

  test('reaches the steps of a saga that another process has taken over', async () => {
    await using own = scene();
    const [first, second] = [own.open(), own.open()];
    const seen: unknown[] = [];
    void as('ann', () => first.sagas('orders', [{ name: 'pay', run: () => new Promise(() => {}) }]).run('7', null));
    await own.box.advance(100);
    await own.box.crash(first);
    second.sagas('orders', [{ name: 'pay', run: () => void seen.push(tenant()) }]);
    await own.box.advance(120_000);
    expect(seen).toEqual(['ann']);
  });

  test('is encoded again by schedules and restarts, so that an old key can be dropped', async () => {
    await using own = scene();
    const keys = ['old'];
    const shared = own.open({ codec: codecWith(keys) });
    const seen: unknown[] = [];
    const poller = shared.workflow('poller', async (wf) => {
      await wf.step('poll', () => void seen.push(`poller ${tenant()}`));
      await wf.sleep('pause', 60_000);
      return wf.restart(undefined);
    });
    const reports = shared.workflow('reports', (wf) => wf.step('send', () => void seen.push(`report ${tenant()}`)));
    await as('ann', () => poller.start('7'));
    await as('bob', () => reports.schedules.put('minutely', { everyMs: 60_000 }));
    keys.unshift('new');
    for (const each of [poller, reports]) each.work();
    await own.box.advance(150_000);
    keys.pop();
    seen.length = 0;
    await own.box.advance(60_000);
    expect([seen.toSorted(), own.warnings]).toEqual([['poller ann', 'report bob'], []]);
  });

  test('that cannot be decoded keeps its job out of a batch, and the failure is still reported', async () => {
    await using own = scene();
    const keys = ['old'];
    const codec = codecWith(keys);
    const decode = (text: string): string =>
      codec.decode(text).includes('ann') ? throwing(new Error('no key'))() : codec.decode(text);
    const queue = own.open({ codec: { ...codec, decode } }).queue('q');
    const handler = vi.fn();
    await as('ann', () => queue.add(1, { attemptsMax: 2 }));
    await as('bob', () => queue.add(2));
    queue.workBatches(handler);
    await own.box.advance(60_000);
    expect(handler.mock.calls.map(([jobs]) => jobs)).toMatchObject([[{ data: 2, attempt: 1 }]]);
    expect(own.failures).toMatchObject([{ attempt: 2, context: {}, error: { reason: 'undecodable' } }]);
  });

  test('of an outbox message is read as it was written, and as a jsonb column returns it', () => {
    const message = { context: '{"tenant":"a\\"]"}', body: '{"list":[1]}' };
    const stored = String.raw`{"$quorate":1.0,"contextAndBody":["{\"tenant\":\"a\\\"]\"}",{"list":[1]}]}`;
    const spaced = String.raw`{"$quorate": 1.0, "contextAndBody": ["{\"tenant\":\"a\\\"]\"}", {"list":[1]}]}`;
    expect([joinBody(message), splitBody(stored), splitBody(spaced)]).toEqual([stored, message, message]);
    expect(joinBody({ context: undefined, body: '[1]' })).toBe('[1]');
    expect(splitBody(joinBody({ context: undefined, body: stored }))).toEqual({ context: undefined, body: stored });
  });
});

describe('around', () => {
  type Around = NonNullable<CoordinatorOptions['around']>;

  /** Runs one job with one attempt. */
  async function outcomeOf(around: Around, handler: () => unknown) {
    await using own = scene();
    const queue = own.open({ around }).queue('q');
    const calls = vi.fn(handler);
    queue.work(calls, { attemptsMax: 1 });
    const id = await queue.add(1);
    await own.box.advance(5000);
    const { state, result } = (await queue.get(id))!;
    return { state, result, calls: calls.mock.calls.length, error: own.failures[0]?.error, warnings: own.warnings };
  }

  const broken = new Error('broken');

  test.each<[string, Around]>([
    ['swallows', (_, next) => next().catch(() => 'fine')],
    ['replaces', (_, next) => next().catch(throwing(new Error('other')))],
    ['does not await', (_, next) => void next()],
  ])("that %s the handler's error does not hide it", async (_, around) => {
    const outcome = await outcomeOf(around, () => Promise.reject(broken));
    expect([outcome.state, outcome.error]).toEqual(['dead', broken]);
  });

  test('cannot change the result', async () => {
    expect(
      await outcomeOf(
        (_, next) => next().then(() => 2),
        () => 1,
      ),
    ).toMatchObject({ state: 'completed', result: 1 });
  });

  test('that calls next() twice runs the handler once, and gets a warning', async () => {
    const outcome = await outcomeOf(
      (_, next) =>
        next()
          .then(next)
          .catch(() => {}),
      () => 1,
    );
    expect(outcome).toMatchObject({ state: 'completed', calls: 1, warnings: [expect.stringContaining('twice')] });
  });

  test('that calls next() after it has returned fails the attempt, and runs no handler', async () => {
    const kept: (() => Promise<unknown>)[] = [];
    const handler = vi.fn();
    const outcome = await outcomeOf((_, next) => kept.push(next), handler);
    await expect(kept[0]!()).rejects.toThrow('after it had returned');
    expect([outcome.state, outcome.error, handler.mock.calls]).toMatchObject(['dead', { reason: 'hook-failed' }, []]);
  });

  test('that fails after the handler fails the attempt, because it may have lost its writes', async () => {
    const outcome = await outcomeOf(
      (_, next) => next().then(throwing(broken)),
      () => 1,
    );
    expect(outcome).toMatchObject({ state: 'dead', calls: 1, error: { reason: 'hook-failed', cause: broken } });
  });

  test('that keeps failing for a workflow function makes the run stuck, and a redrive continues it', async () => {
    await using own = scene();
    let isBroken = true;
    const orders = own
      .open({ around: (_, next) => (isBroken ? throwing(broken)() : next()) })
      .workflow('orders', async () => 1);
    orders.work();
    await orders.start('7');
    await own.box.advance(3 * 3_600_000);
    expect(own.failures).toMatchObject([
      { kind: 'workflow', name: 'orders', id: '7', state: 'stuck', error: { cause: broken } },
    ]);
    isBroken = false;
    await orders.redrive('7');
    expect(await own.box.result(orders.result('7'))).toBe(1);
  });

  test("sees the failure of a run, and does not wrap Quorate's own handlers", async () => {
    await using own = scene();
    const seen: unknown[] = [];
    const around: Around = ({ kind, step }, next) => next().catch((error) => seen.push([kind, step, error]));
    const orders = own.open({ around }).workflow('orders', async (wf) => {
      await (await wf.request('ask')).reply(1);
      throw broken;
    });
    orders.work();
    await orders.start('7');
    await own.box.result(orders.request('7', 'ask', null));
    await own.box.advance(1000);
    expect(seen).toEqual([['workflow', undefined, broken]]);
  });
});

describe('onFailed', () => {
  test('is not called for retries, handled failures or cancellations', async () => {
    await using own = scene();
    const shared = own.open();
    const orders = shared.workflow('orders', async (wf) => {
      await wf.step('optional', throwing(new Error('handled'))).catch(() => {});
      await wf.sleep('pause', 86_400_000);
    });
    const queue = shared.queue('q');
    queue.work(({ attempt }) => attempt === 1 && throwing(new Error('once'))());
    orders.work();
    await Promise.all([orders.start('7'), queue.add(1)]);
    await own.box.advance(600_000);
    await orders.cancel('7');
    await own.box.advance(600_000);
    expect([(await orders.get('7'))?.state, own.failures]).toEqual(['cancelled', []]);
  });

  test('gets the error of a mistake in a workflow function, and of a compensation that keeps failing', async () => {
    await using own = scene();
    const [mistake, undo] = [
      new TypeError('not a function'),
      Object.assign(new Error('no refund'), { retryable: false }),
    ];
    const orders = own.open().workflow<string, unknown>('orders', async (wf, input) => {
      await wf.step('charge', () => 1, { compensate: throwing(undo) });
      throw input === 'mistake' ? mistake : new Error('out of stock');
    });
    orders.work();
    for (const id of ['mistake', 'undo']) {
      await orders.start(id, id);
      await own.box.advance(1000);
    }
    expect(own.failures.map(({ id, state }) => `${id} ${state}`)).toEqual(['mistake stuck', 'undo stuck']);
    expect(own.failures[0]!.error).toBe(mistake);
    expect(own.failures[1]!.error).toBe(undo);
  });

  test('is called once for a schedule that cannot start', async () => {
    await using own = scene();
    const schema = {
      '~standard': { version: 1, vendor: 'test', validate: () => ({ issues: [{ message: 'no' }] }) },
    } as const;
    const unchecked = own.open().workflow('reports', async () => {});
    await as('ann', () => unchecked.schedules.put('minutely', { everyMs: 60_000 }));
    own
      .open()
      .workflow('reports', async () => {}, { schema })
      .work();
    await own.box.advance(600_000);
    expect(own.failures).toMatchObject([
      { kind: 'schedule', name: 'reports', id: 'minutely', context: { tenant: 'ann' } },
    ]);
  });

  test('runs without an async context, its rejection is a warning, and close() waits for it', async () => {
    await using own = scene();
    const seen: unknown[] = [];
    const { promise: sent, resolve: send } = Promise.withResolvers<void>();
    const shared = own.open({
      async onFailed() {
        seen.push(tenant());
        await sent;
        throw new Error('the tracker is down');
      },
    });
    as('the start-up', () => shared.queue('q').work(throwing(new Error('broken')), { attemptsMax: 1 }));
    await shared.queue('q').add(1);
    await own.box.advance(1000);
    const closed = vi.fn();
    const closing = shared.close().then(closed);
    await own.box.advance(100);
    expect([seen, closed.mock.calls]).toEqual([[undefined], []]);
    send();
    await own.box.result(closing);
    expect(own.warnings.at(-1)).toContain('the tracker is down');
  });
});

test('with wf.isReplaying, a fan-out logs each outcome once, whichever process has the run', async () => {
  await using own = scene({});
  const [names, lines] = [['legal', 'finance', 'security'], [] as string[]];
  const processes = [1, 2].map(() =>
    own.open().workflow('approvals', async (wf) => {
      await Promise.all(names.map((name) => wf.receive(name).then(() => wf.isReplaying || lines.push(name))));
    }),
  );
  for (const [index, name] of [undefined, ...names].entries()) {
    const approvals = processes[index % 2]!;
    await (name === undefined ? approvals.start('7') : approvals.signal('7', name));
    await own.box.result(approvals.work().stopWhenEmpty());
  }
  expect(lines).toEqual(names);
});

test.each([false, true])('with wf.isReplaying, each line is logged once (repeat: %s)', async (repeat) => {
  await using own = scene({ repeat });
  const lines: string[] = [];
  const inSteps = new Set<boolean>();
  const define = () => {
    const shared = own.open();
    const orders = shared.workflow('orders', async (wf) => {
      const log = (line: string): unknown => wf.isReplaying || lines.push(line);
      log('started');
      const step = (name: string) => wf.step(name, () => void inSteps.add(wf.isReplaying)).then(() => log(name));
      await Promise.all([step('a'), step('b')]);
      await wf.sleep('pause', 60_000);
      log('woken');
      await wf.receive('approval');
      log('approved');
    });
    orders.work();
    return { shared, orders };
  };
  const first = define();
  await first.orders.start('7');
  await own.box.advance(1000);
  await own.box.crash(first.shared);
  const { orders } = define();
  await own.box.advance(120_000);
  expect(await orders.replay()).toEqual({ checked: 1, mismatches: [] });
  await orders.signal('7', 'approval');
  await own.box.result(orders.result('7'));
  expect([lines, [...inSteps]]).toEqual([['started', 'a', 'b', 'woken', 'approved'], [false]]);
});
