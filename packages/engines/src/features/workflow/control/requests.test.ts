import { expect, test, vi } from 'vitest';
import type { WorkflowScope } from '../definition/scope.ts';
import { DAY, simulated } from '../workflow.fixture.ts';

const failure = (promise: Promise<unknown>): Promise<unknown> => promise.catch((error: unknown) => error);

async function counter(wf: WorkflowScope, total: number): Promise<never> {
  const request = await wf.request<number, number>('add');
  if (request.value < 0) await request.reject(new RangeError('negative'));
  else await request.reply(total + request.value);
  return wf.restart(total + Math.max(0, request.value));
}

test('callers in another process get their replies, however often the run restarts before they look', () =>
  simulated(async ({ shared, open, backend, pass }) => {
    const counters = shared.workflow('counters', counter);
    counters.work();
    await counters.start('c', 0);
    const other = open().shared.admin.workflow('counters');
    const replies = await Promise.all(Array.from({ length: 20 }, () => other.request('c', 'add', 1)));
    expect(replies).toEqual(Array.from({ length: 20 }, (_, index) => index + 1));
    await pass(1000);
    expect(await counters.get('c')).toMatchObject({ restarts: 20, input: 20, signals: [] });
    expect(await backend.records.list('workflow-replies/')).toEqual([]);
  }));

test.each([
  ['announced', 1, 30],
  ['lost', 5001, 30],
])('a caller in another process gets a reply whose hint is %s, with few reads', (hint, delayMaxMs, readsMax) =>
  simulated(async ({ shared, open, backend, env, pass }) => {
    if (hint === 'lost') vi.spyOn(backend.queues, 'announceReply').mockRejectedValue(new Error('lost'));
    const slow = shared.workflow('slow', async (wf) => {
      const request = await wf.request('ask');
      await request.reply(await wf.step('think', () => pass(12_345).then(() => env.clock.monotonic())));
      await wf.sleep('rest', DAY);
    });
    slow.work();
    await slow.start('s');
    const reads = vi.spyOn(backend.records, 'get');
    const repliedAt = await open().shared.admin.workflow('slow').request<number>('s', 'ask');
    expect(env.clock.monotonic() - repliedAt).toBeLessThan(delayMaxMs);
    expect(reads.mock.calls.filter(([key]) => key.startsWith('workflow-replies/')).length).toBeLessThan(readsMax);
  }),
);

test('a repeated dedupeKey gets the first reply, also after restarts, and a clear error once that has expired', () =>
  simulated(async ({ shared, backend, pass }) => {
    const counters = shared.workflow('counters', counter);
    counters.work();
    await counters.start('c', 0);
    const add = (dedupeKey: string): Promise<unknown> => counters.request('c', 'add', 5, { dedupeKey });
    expect(await Promise.all([add('a'), add('a')])).toEqual([5, 5]);
    expect([await add('b'), await add('a')]).toEqual([10, 5]);
    await pass(8 * DAY);
    for (const { key } of await backend.records.list('workflow-replies/')) await backend.records.removeIfOver?.(key);
    expect(await failure(add('a'))).toMatchObject({ reason: 'request-unanswered' });
    expect(await add('c')).toBe(15);
  }));

test('a rejection reaches the caller as the cause, and the run continues', () =>
  simulated(async ({ shared }) => {
    const counters = shared.workflow('counters', counter);
    counters.work();
    await counters.start('c', 0);
    const rejected = {
      code: 'refused',
      reason: 'request-rejected',
      cause: { name: 'RangeError', message: 'negative' },
    };
    expect(await failure(counters.request('c', 'add', -1))).toMatchObject(rejected);
    expect(await counters.request('c', 'add', 2)).toBe(2);
  }));

test.each([
  ['returns', 'run-finished'],
  ['throws', 'run-finished'],
  ['is stuck', 'run-stuck'],
  ['restarts', 'request-unanswered'],
])('a request is rejected if the run %s without replying', (how, reason) =>
  simulated(async ({ shared }) => {
    const silent = shared.workflow('silent', async (wf) => {
      await wf.request('ask');
      if (how === 'restarts') return wf.restart();
      if (how !== 'returns') throw how === 'throws' ? new Error('no') : new TypeError('no');
      return 1;
    });
    silent.work();
    await silent.start('s');
    expect(await failure(silent.request('s', 'ask'))).toMatchObject({ reason, outcome: 'applied' });
    expect(await failure(silent.request('none', 'ask'))).toMatchObject({ reason: 'not-found' });
  }),
);

test('a request that has timed out stays with the run, which replies although it ends straight away', () =>
  simulated(async ({ shared }) => {
    const late = shared.workflow('late', async (wf) => {
      const request = await wf.request<Date>('ask');
      void request.reply(request.value);
      return wf.request('more', { timeoutMs: 0 });
    });
    await late.start('l');
    const ask = (waitMaxMs: number): Promise<unknown> =>
      late.request('l', 'ask', new Date(5), { dedupeKey: 'k', waitMaxMs });
    expect(await failure(ask(1000))).toMatchObject({ code: 'timed-out' });
    expect((await late.get('l'))!.signals).toMatchObject([{ name: 'ask', isRequest: true }]);
    late.work();
    expect(await late.result('l')).toBeUndefined();
    expect(await ask(0)).toEqual(new Date(5));
    expect((await late.get('l'))!.steps.map(({ type }) => type)).toContain('reply');
    expect((await late.replay(['l'])).mismatches).toEqual([]);
  }));

test('a worker whose journal is no longer the stored one does not report a request as unanswered', () =>
  simulated(async ({ shared, backend }) => {
    const append = backend.queues.append.bind(backend.queues);
    let isStale = true;
    backend.queues.append = async (queue, writes, ...rest) => {
      if (!isStale || !writes[0]!.record.includes('checkpoint')) return append(queue, writes, ...rest);
      isStale = false;
      return [undefined];
    };
    const echo = shared.workflow('echo', async (wf) => {
      const request = await wf.request('ask');
      if (!isStale) await request.reply(request.value);
      return wf.restart();
    });
    await echo.start('e');
    echo.work();
    expect(await echo.request('e', 'ask', 'hello')).toBe('hello');
  }));

test('callers that wait for replies share their reads', () =>
  simulated(async ({ shared, backend, pass }) => {
    const quotes = shared.workflow('quotes', async (wf) => {
      await wf.sleep('supplier', 30_000);
      for (let count = 0; count < 100; count++) await (await wf.request('price')).reply(count);
    });
    quotes.work();
    await quotes.start('q');
    const getEach = backend.records.getEach!.bind(backend.records);
    const reads = vi.spyOn(backend.records, 'getEach').mockImplementation((keys) => pass(2).then(() => getEach(keys)));
    const replies = Promise.all(Array.from({ length: 100 }, () => quotes.request('q', 'price')));
    await pass(20_000);
    expect(reads.mock.calls.flat(2).length).toBeGreaterThan(5 * reads.mock.calls.length);
    expect(new Set(await replies).size).toBe(100);
  }));
