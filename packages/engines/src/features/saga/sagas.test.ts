import { SagaRefusal } from '@quorate/patterns/transactions';
import { describe, expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { memory } from '../../backends/memory/index.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { ordered } from './orders.fixture.ts';
import type { SagaResult } from './results.ts';

const shown = (end: SagaResult<unknown>): unknown => (end.kind === 'completed' ? [...end.results] : end);

describe('sagas', () => {
  test('complete once or are compensated, with one result for all callers, despite pauses, crashes and lost messages', async () => {
    for (const seed of [1, 2, 3, 4, 5, 6, 7, 8, 17, 19, 21, 27, 68, 95, 101, 120, 282]) await ordered(BigInt(seed));
  });

  test('return the same result for the same id, also to concurrent callers', () =>
    simulated(async (shared, env, backend) => {
      let count = 0;
      const sagas = shared.sagas('count', [
        {
          name: 'add',
          async run({ input }) {
            await sleep(env, 100);
            return `${input} ${++count}`;
          },
        },
      ]);
      const other = new Coordinator(backend, env).sagas('count', [{ name: 'add', run: () => 'twice' }]);
      const ends = await Promise.all([sagas.run('1', 'a'), sagas.run('1', 'a'), other.run('1', 'a')]);
      expect([...ends, await sagas.run('1', 'a')].map(shown)).toEqual(Array(4).fill([['add', 'a 1']]));
    }));

  test('hide changes that the caller or a step makes to the input or results from later steps', () =>
    simulated(async (shared) => {
      const sagas = shared.sagas<number[], number[]>('copy', [
        { name: 'a', run: ({ input }) => input.splice(0) },
        { name: 'b', run: ({ results }) => results.get('a')!.splice(0) },
        { name: 'c', run: ({ input, results }) => [...input, ...results.get('a')!] },
      ]);
      const input = [1];
      const running = sagas.run('1', input);
      input.push(2);
      expect(shown(await running)).toEqual([
        ['a', [1]],
        ['b', [1]],
        ['c', [1, 1]],
      ]);
    }));

  test('report a second once() in a step, but allow one after the first has failed', () =>
    simulated(async (shared) => {
      const done: string[] = [];
      const sagas = shared.sagas('move', [
        {
          name: 'both',
          async run(_, { once }) {
            await once(() => Promise.reject(new Error('deadlock'))).catch(() => {});
            await once(() => done.push('debit'));
            await once(() => done.push('credit'));
          },
          compensate: (_, { once }) => once(() => done.push('undone')),
        },
      ]);
      expect(await sagas.run('1', 0)).toEqual({ kind: 'compensated', why: expect.stringContaining('a second time') });
      expect(done).toEqual(['debit', 'undone']);
    }));

  test.each([
    [new EngineError('rate-limited', 'later', { outcome: 'not-applied' }), ['debit', 'credit']],
    [new EngineError('refused', 'never'), ['debit', 'credit']],
    [new SagaRefusal('it has written nothing'), ['debit']],
  ])(
    'commit and compensate the writes of once() exactly once, unless the step itself refuses (%s)',
    (error, expected) =>
      simulated(async (shared) => {
        const done: string[] = [];
        let undoings = 0;
        const sagas = shared.sagas('move', [
          {
            name: 'debit',
            async run(_, { once }) {
              await once(() => done.push('debit'));
              throw error;
            },
            async compensate(_, { once }) {
              await once(() => done.push('credit'));
              if (error.retryable && ++undoings < 3) throw error;
            },
          },
        ]);
        expect(await sagas.run('1', 0)).toEqual({ kind: 'compensated', why: error.message });
        expect(done).toEqual(expected);
      }),
  );

  test('retry a step that finds a lock held under the same key, and compensate it', () =>
    simulated(async (shared) => {
      await using _held = await shared.lock('stock').acquire();
      const keys: string[] = [];
      const sagas = shared.sagas('order', [
        {
          name: 'pay',
          run(_, { key }) {
            keys.push(key);
            return shared.lock('stock').run(() => {}, { waitMaxMs: 50 });
          },
          compensate: (_, { undoes }) => keys.push(undoes),
        },
      ]);
      expect((await sagas.run('1', 0)).kind).toBe('compensated');
      expect(keys).toEqual(Array(4).fill(keys[0]));
    }));

  test('delay a retry by the retryAfterMs of the error', () =>
    simulated(async (shared) => {
      const limit = shared.limit('bank', { max: 1, windowMs: 60_000 });
      await limit.acquire();
      const sagas = shared.sagas('order', [
        { name: 'pay', run: () => limit.acquire({ waitMaxMs: 0 }), compensate() {} },
      ]);
      expect((await sagas.run('1', 0)).kind).toBe('completed');
    }));

  test('run once() again for an expired id, and expire its results with the saga', () =>
    simulated(async (shared, env, { records }) => {
      const sagas = shared.sagas('echo', [{ name: 'a', run: ({ input }, { once }) => once(() => input) }], {
        keepMs: 1000,
      });
      for (const input of ['old', 'new']) {
        expect(shown(await sagas.run('1', input))).toEqual([['a', input]]);
        await sleep(env, 2000);
        await records.removeIfOver!('saga/echo/ended/1');
      }
      for (const { key } of await records.list('')) expect(await records.removeIfOver!(key), key).toBe(true);
    }));

  test('support once() with the longest ids and step names', () =>
    simulated(async (shared) => {
      const steps = ['a', 'b'].map((last) => `${'é'.repeat(200)}${last}`);
      const sagas = shared.sagas(
        'long',
        steps.map((name) => ({ name, run: (_, { once }) => once(() => name) })),
      );
      expect(shown(await sagas.run('x'.repeat(500), 0))).toEqual(steps.map((name) => [name, name]));
    }));

  test('release their slot when idle, so that the process can exit', () =>
    simulated(async (shared, env) => {
      const sagas = shared.sagas('mail', [{ name: 'post', run: () => 'sent' }]);
      await sagas.run('1', 'a');
      await sleep(env, 2000);
      expect(await shared.locks()).toEqual([]);
      expect(shown(await sagas.run('2', 'b'))).toEqual([['post', 'sent']]);
    }));

  test('stop waiting immediately when the signal aborts, even if the backend does not respond', () =>
    simulated(async (_shared, env, engine) => {
      const silent = { ...engine, records: { ...engine.records, get: () => new Promise<never>(() => {}) } };
      const sagas = new Coordinator({ ...silent, leases: engine.leases, logs: engine.logs }, env).sagas('mail', [
        { name: 'post', run: () => {} },
      ]);
      const controller = new AbortController();
      const from = env.clock.monotonic();
      void sleep(env, 300).then(() => controller.abort(new Error('enough')));
      await expect(sagas.run('1', 'a', { signal: controller.signal })).rejects.toThrow('enough');
      expect(env.clock.monotonic() - from).toBe(300);
    }));

  test('list a stuck saga, and continue it after a retry or a verdict', () =>
    simulated(async (shared) => {
      let isOpen = false;
      const sagas = shared.sagas<string>('mail', [
        { name: 'pay', run: () => 1 },
        {
          name: 'post',
          run() {
            if (!isOpen) throw new Error('closed');
            return 2;
          },
        },
      ]);
      const stuck = { kind: 'stuck', step: 'post', direction: 'forward', why: 'closed' };
      expect([shown(await sagas.run('1', 'x')), shown(await sagas.run('2', 'x'))]).toEqual([stuck, stuck]);
      expect((await sagas.stuck()).map(({ id, step }) => [id, step])).toEqual([
        ['1', 'post'],
        ['2', 'post'],
      ]);
      isOpen = true;
      const results = [
        ['pay', 1],
        ['post', 2],
      ];
      expect(shown(await sagas.retry('1'))).toEqual(results);
      expect(shown(await sagas.retry('2', { kind: 'applied', result: 3 }))).toEqual([results[0], ['post', 3]]);
      expect([await sagas.stuck(), shown(await sagas.run('1', 'x'))]).toEqual([[], results]);
      await expect(sagas.retry('3')).rejects.toThrow('there is no saga 3');
    }));

  test('continue when an unreachable pivot step responds again', () =>
    simulated(async (shared, env) => {
      const openAt = env.clock.monotonic() + 10 * 60_000;
      const sagas = shared.sagas('orders', [
        { name: 'reserve', run: () => 'A7', compensate: () => {} },
        {
          name: 'pay',
          run() {
            if (env.clock.monotonic() < openAt) throw new Error('no answer');
            return 20;
          },
        },
      ]);
      expect(shown(await sagas.run('1', 'x'))).toEqual([
        ['reserve', 'A7'],
        ['pay', 20],
      ]);
    }));

  test('return the final result to a concurrent retry, not the stuck state', () =>
    simulated(async (shared, env, engine) => {
      let isOpen = false;
      const run = (): Promise<number> => (isOpen ? Promise.resolve(1) : Promise.reject(new Error('closed')));
      const [one, other] = [1, 2].map(() => shared.sagas('mail', [{ name: 'post', attemptsMax: 1, run }]));
      await one!.run('1', 'x');
      isOpen = true;
      const put = engine.records.put.bind(engine.records);
      engine.records.put = async (key, ...rest) => {
        if (key.includes('/stuck/')) await sleep(env, 1000);
        return put(key, ...rest);
      };
      const ends = await Promise.all([one!.retry('1'), sleep(env, 100).then(() => other!.retry('1'))]);
      expect(ends.map(({ kind }) => kind)).toEqual(['completed', 'completed']);
    }));

  test('compensate or get stuck if a result is too large for the backend, without repeating the step', () =>
    simulated(async (shared, _env, engine) => {
      const append = engine.logs.append.bind(engine.logs);
      engine.logs.append = (log, position, entry, fence) =>
        entry.length > 1000
          ? Promise.reject(new EngineError('refused', 'too large', { reason: 'too-large' }))
          : append(log, position, entry, fence);
      const done: string[] = [];
      const run = (): string => 'x'.repeat(1000 * done.push('run'));
      const why = expect.stringContaining('the result of step print cannot be stored: too large');
      const drafts = shared.sagas('drafts', [{ name: 'print', run, compensate: () => done.push('undo') }]);
      expect(await drafts.run('1', 'x')).toEqual({ kind: 'compensated', why });
      const books = shared.sagas('books', [{ name: 'print', run }]);
      expect(await books.run('1', 'x')).toMatchObject({ kind: 'stuck', why });
      expect(shown(await books.retry('1', { kind: 'applied', result: 'less' }))).toEqual([['print', 'less']]);
      expect(done).toEqual(['run', 'undo', 'run']);
    }));

  test('do not advise a retry if the input is too large for the backend', () =>
    simulated(async (shared, _env, { logs }) => {
      logs.append = () => Promise.reject(new EngineError('refused', 'at most 1572864 bytes are allowed'));
      const orders = shared.sagas('orders', [{ name: 'pay', run: () => 'paid' }]);
      await expect(orders.run('7', 'x'.repeat(2e6))).rejects.toThrow(
        /allowed: saga 7 may still continue if it has started$/,
      );
    }));

  test('return results that only together exceed the record size to every caller', () =>
    simulated(async (shared, env, engine) => {
      const put = engine.records.put.bind(engine.records);
      engine.records.put = (key, value, ...rest) =>
        (value?.length ?? 0) > 1000
          ? Promise.reject(new EngineError('refused', 'too large', { reason: 'too-large' }))
          : put(key, value, ...rest);
      const done: string[] = [];
      const steps = ['a', 'b'].map((name) => ({ name, run: () => done.push(name) && name.repeat(600) }));
      const books = shared.sagas('books', [...steps, { name: 'c', run() {} }], { keepMs: 1000 });
      const results = [...steps.map(({ name }) => [name, name.repeat(600)]), ['c', undefined]];
      expect(shown(await books.run('1', 'x'))).toEqual(results);
      await sleep(env, 5000);
      expect(shown(await books.run('1', 'x'))).toEqual(results);
      expect(shown(await books.retry('1'))).toEqual(results);
      expect([done, await shared.openSagas()]).toEqual([['a', 'b'], []]);
    }));

  test('stay stuck after a malformed verdict', () =>
    simulated(async (shared) => {
      const sagas = shared.sagas('mail', [{ name: 'pay', attemptsMax: 1, run: () => Promise.reject(new Error('x')) }]);
      const stuck = await sagas.run('1', 'x');
      for (const [verdict, message] of [
        [{ kind: 'not applied', why: 'no card' }, "verdict.kind must be 'applied' or 'not-applied'"],
        [{ kind: 'not-applied' }, 'why must be a string, not undefined'],
        [{ kind: 'applied', result: Symbol() }, 'result is a symbol'],
      ] as const)
        await expect(sagas.retry('1', verdict as never)).rejects.toThrow(message);
      expect([stuck.kind, await sagas.run('1', 'x')]).toEqual(['stuck', stuck]);
    }));

  test.each<[string, unknown]>([
    ['steps must be an array, not Object', {}],
    ['a step must be an object, not undefined', [undefined]],
    ['the name of a step must be a string, not undefined', [{ run() {} }]],
    ['run of step a must be a function, not undefined', [{ name: 'a' }]],
    ['unknown "compansate" (did you mean "compensate"?)', [{ name: 'a', run() {}, compansate() {} }]],
    ['compensate of step a must be a function, not true', [{ name: 'a', run() {}, compensate: true }]],
    ['attemptsMax of step a must be a number > 0, not 0', [{ name: 'a', run() {}, attemptsMax: 0 }]],
    ["kind of step a must be 'pivot' or 'retriable', not 'last'", [{ name: 'a', run() {}, kind: 'last' }]],
    ['step names must be unique', [1, 2].map(() => ({ name: 'a', run() {} }))],
  ])('reject invalid steps immediately: %s', (message, steps) => {
    const refused = { code: 'invalid-argument', message: expect.stringContaining(message) };
    const caught = (call: () => unknown): unknown => {
      try {
        return call();
      } catch (error) {
        return error;
      }
    };
    const now = [{ name: 'a', run: () => 1 }];
    expect(caught(() => memory().sagas('x', steps as never))).toMatchObject(refused);
    expect(caught(() => memory().sagas('x', now, { version: 2, before: { 1: steps as never } }))).toMatchObject(
      refused,
    );
  });

  test('do not run a saga again on retry() while it runs elsewhere', () =>
    simulated(async (shared, env, engine) => {
      let count = 0;
      const steps = [
        {
          name: 'count',
          async run() {
            count += 1;
            await sleep(env, 1000);
          },
        },
      ];
      const ending = shared.sagas('s', steps).run('1', 0);
      await sleep(env, 100);
      const other = new Coordinator(engine, env).sagas('s', steps);
      const end = [['count', undefined]];
      expect([shown(await other.retry('1')), shown(await ending), count]).toEqual([end, end, 1]);
      expect(await engine.records.list('saga/s/open/')).toEqual([]);
    }));

  test('continue only on instances that have the steps they started with', () =>
    simulated(async (shared, env, engine) => {
      const wait = { name: 'wait', run: () => sleep(env, 1000) };
      const old = [wait, { name: 'b', run: () => 'old' }];
      const now = [wait, { name: 'a', run: () => 'new' }, { name: 'b', run: () => 'new' }];
      const first = new Coordinator(engine, env);
      const ended = first
        .sagas('s', old)
        .run('1', 'x')
        .catch((error: EngineError) => error.code);
      await sleep(env, 500);
      await first.close();
      expect(await ended).toBe('closed');
      const warnings: string[] = [];
      const warn = (warning: Error): void => void warnings.push(warning.message);
      process.on('warning', warn);
      const unaware = new Coordinator(engine, env);
      void unaware.sagas('s', now, { version: 2 }).recover({ pollMs: 100 });
      await sleep(env, 2000);
      await unaware.close();
      await new Promise((resolve) => process.nextTick(resolve));
      process.off('warning', warn);
      expect(warnings).toEqual([
        expect.stringContaining('started with version 1 and steps wait, b, which this program does'),
      ]);
      const sagas = shared.sagas('s', now, { version: 2, before: { 1: old } });
      void sagas.recover({ pollMs: 100 });
      expect(shown(await sagas.run('1', 'x'))).toEqual([
        ['wait', undefined],
        ['b', 'old'],
      ]);
      expect(shown(await sagas.run('2', 'x'))).toHaveLength(3);
      await shared.close();
    }));

  test('reject with an unknown outcome when close() interrupts them, and with not-applied afterwards', () =>
    simulated(async (shared, env) => {
      const sagas = shared.sagas(
        's',
        ['a', 'b'].map((name) => ({ name, run: () => sleep(env, 1000) })),
      );
      const ends = [sagas.run('1', 0), sleep(env, 100).then(() => sagas.retry('1'))];
      const errors = Promise.all(ends.map((end) => end.catch((error: unknown) => error)));
      await sleep(env, 500);
      await shared.close();
      expect(await errors).toMatchObject(Array(2).fill({ code: 'closed', outcome: 'unknown' }));
      await expect(sagas.run('2', 0)).rejects.toMatchObject({ code: 'closed', outcome: 'not-applied' });
    }));

  test.each([
    ['before one', 0],
    ['in the middle of one', 5500],
  ])('keep a delay that a step has requested %s across deployments', (_when, stepMs) =>
    simulated(async (first, env, engine) => {
      const times: number[] = [];
      const run = async (): Promise<void> => {
        if (times.length === 0) await sleep(env, stepMs);
        if (times.push(env.clock.monotonic()) === 1) throw Object.assign(new Error('429'), { retryAfterMs: 20_000 });
      };
      const steps = [{ name: 'reserve', run, compensate: () => {} }];
      const ends: Promise<unknown>[] = [];
      for (const shared of [first, new Coordinator(engine, env), new Coordinator(engine, env)]) {
        const sagas = shared.sagas('s', steps);
        void sagas.recover({ pollMs: 100 });
        ends.push(sagas.run('1', 0).then(shown, ({ code }: EngineError) => code));
        await sleep(env, ends.length < 3 ? 5000 : 30_000);
        await shared.close();
      }
      expect(await Promise.all(ends)).toEqual(['closed', 'closed', [['reserve', undefined]]]);
      expect(times[1]! - times[0]!).toBeGreaterThanOrEqual(20_000);
    }),
  );

  test('reject results that cannot be stored, and invalid arguments', async () => {
    const end = await simulated((shared) =>
      shared.sagas('big', [{ name: 'count', run: () => Symbol(), compensate: () => {} }]).run('1', 0),
    );
    expect(end).toMatchObject({
      kind: 'compensated',
      why: expect.stringContaining('the result of step count is a symbol'),
    });
    const shared = memory();
    expect(() => shared.sagas('a/b', [])).toThrow('name must not contain "/"');
    expect(() => shared.sagas('a', [], { version: 0 })).toThrow('version must be a number > 0');
    const twice = [1, 2].map(() => ({ name: 'x', run: () => 1 }));
    expect(() => shared.sagas('a', twice)).toThrow('step names must be unique');
    const unnamed = shared.sagas('a', []);
    for (const call of [unnamed.run(undefined as never, 1), unnamed.retry(undefined as never)])
      await expect(call).rejects.toThrow('id must be a string, not undefined');
    await expect(shared.sagas('a', []).run('1', Symbol())).rejects.toThrow('input is a symbol');
  });
});

test('a thousand concurrent starts leave room for lease renewals on a backend that serves one request at a time', () =>
  simulated(async (_shared, env, engine) => {
    let last = Promise.resolve();
    const slowly = <P extends object>(port: P, ...names: (keyof P)[]): void => {
      for (const name of names) {
        const ask = (port[name] as (...all: unknown[]) => unknown).bind(port);
        const inOrder = (...all: unknown[]): Promise<unknown> => {
          last = last.then(() => sleep(env, 10));
          return last.then(() => ask(...all));
        };
        Object.assign(port, { [name]: inOrder });
      }
    };
    slowly(engine.records, 'get', 'put');
    slowly(engine.logs, 'read', 'append');
    slowly(engine.leases, 'acquire', 'renew');
    const shared = new Coordinator(engine, env);
    const { signal } = await shared.lock('leader').acquire();
    let steps = 0;
    const orders = shared.sagas('orders', [{ name: 'pay', run: () => void steps++ }]);
    await Promise.all(Array.from({ length: 1000 }, (_, id) => orders.run(String(id), 0)));
    expect([steps, signal.aborted]).toEqual([1000, false]);
    await shared.close({ timeoutMs: 1 });
  }));

test("a saga that outlives its caller's lock callback waits for that lock", () =>
  simulated(async (shared, env) => {
    const step = {
      name: 'book',
      attemptsMax: 1,
      run: () => sleep(env, 200).then(() => shared.lock('x').run(() => {})),
    };
    const sagas = shared.sagas('orders', [step]);
    await shared.lock('x').run(async () => {
      const patience = new AbortController();
      void sleep(env, 100).then(() => patience.abort());
      await sagas.run('1', 0, { signal: patience.signal }).catch(() => {});
      await sleep(env, 5000);
    });
    expect((await sagas.run('1', 0)).kind).toBe('completed');
  }));
