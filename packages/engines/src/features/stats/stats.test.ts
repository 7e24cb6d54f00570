import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { intercept, viewOf, wrapRequests } from '../../runtime/intercept.ts';
import type { CoordinatorOptions } from '../../runtime/options.ts';
import { type Sandbox, sandbox } from '../../testing/sandbox.ts';
import { errorGroupOf } from './error-groups.ts';
import { Histogram } from './histogram.ts';
import { Merging } from './merging.ts';
import { Meter } from './meter.ts';
import { writeStats } from './samples.ts';

const [MINUTE_MS, HOUR_MS, DAY_MS] = [60_000, 3_600_000, 86_400_000];
const START = Date.UTC(2027, 0, 8, 12, 0, 10);
const QUIET = { onWarning: () => {} };

let box: Sandbox;
let shared: Coordinator;
const opened: Coordinator[] = [];
beforeEach(() => {
  box = sandbox({ now: START, ioMaxMs: 0 });
  shared = box.instance(QUIET);
});
afterEach(async () => {
  for (const each of opened.splice(0)) await box.result(each.close());
  await box.close();
});

const ago = (ms: number): Date => new Date(box.now().getTime() - ms);
const keys = async (prefix: string): Promise<string[]> =>
  (await shared.backend.records.list(prefix)).map(({ key }) => key);
const merge = (records = shared.backend.records): Promise<void> => new Merging(shared.context, records).run(0);
const addedTo = async (queue: string): Promise<number> => (await box.instance().queue(queue).stats()).total.added;
const permanent = (message: string): Error => Object.assign(new Error(message), { retryable: false });

/** Returns another coordinator, whose reports pass through `put`. */
function withPut(
  put: (send: () => Promise<unknown>) => Promise<unknown>,
  options: CoordinatorOptions = {},
): Coordinator {
  const real = shared.backend;
  const records = wrapRequests(real.records, (method, send) => (...args) => {
    const isReport = method === 'put' && String(args[0]).startsWith('stats/new/') && args[1] !== undefined;
    return isReport ? put(() => send(...args)) : send(...args);
  });
  const backend = viewOf(real, (name) => (name === 'records' ? records : Reflect.get(real, name)));
  const own = new Coordinator(backend, shared.context.env, undefined, options);
  opened.push(own);
  return own;
}

test('each minute has its own figures, and the backlog of a minute without activity is a gap', async () => {
  const mail = shared.queue('mail');
  await mail.addMany([1, 2, 3].map((data) => ({ data })));
  await box.advance(2 * MINUTE_MS);
  await mail.add(4, { delayMs: 45_000 });
  mail.work(() => sleep(shared.context.env, 30_000), { concurrentMax: 1 });
  await box.advance(4 * MINUTE_MS);
  const { points, total } = await box
    .instance()
    .queue('mail')
    .stats({ since: new Date(START) });
  expect(points.map(({ added, completed, backlog }) => [added, completed, backlog])).toEqual([
    [3, 0, 3],
    [0, 0, undefined],
    [1, 1, 2],
    [0, 2, 0],
    [0, 1, 0],
    [0, 0, undefined],
    [0, 0, undefined],
  ]);
  expect(points[0]!.at).toEqual(new Date(START - 10_000));
  expect(total.run).toMatchObject({ count: 4, p50Ms: 30_000 });
  expect(total.wait).toMatchObject({ count: 4, maxMs: 180_000, meanMs: (120 + 150 + 180 + 45) * 250 });
});

test('one process counts a large backlog', async () => {
  await shared.queue('mail').addMany(Array.from({ length: 1500 }, () => ({ data: 0 })));
  for (const each of [shared, box.instance()])
    each
      .queue('mail')
      .work((job) => job.postpone({ delayMs: HOUR_MS }), { queueRateLimit: { max: 2, windowMs: HOUR_MS } });
  await box.advance(MINUTE_MS);
  expect((await shared.queue('mail').stats()).total.backlog).toBe(1498);
  expect(await keys('stats/turns/')).toHaveLength(1);
});

test('a process writes once a minute and at shutdown, and not while it is idle', async () => {
  const put = vi.fn((send: () => Promise<unknown>) => send());
  shared = withPut(put);
  for (const name of ['a', 'b']) shared.queue(name).work(() => {});
  await box.advance(10 * MINUTE_MS);
  expect(put).toHaveBeenCalledTimes(0);
  for (let count = 0; count < 18; count++) {
    await shared.queue(count % 2 ? 'a' : 'b').add(0);
    await box.advance(9000);
  }
  await box.advance(HOUR_MS / 2);
  expect(put).toHaveBeenCalledTimes(3);
  await shared.queue('a').add(0);
  await box.result(shared.close());
  expect(put).toHaveBeenCalledTimes(4);
  expect(await addedTo('a')).toBe(10);
});

test('close() writes the figures although counting the events of all streams would take too long', async () => {
  const { backend: real, context } = shared;
  const requests = vi.fn();
  const records = intercept(real.records, async (_method, _subject, send) => {
    requests();
    await sleep(context.env, 100);
    return send();
  });
  const backend = viewOf(real, (name) => (name === 'records' ? records : Reflect.get(real, name)));
  const distant = new Coordinator(backend, context.env, undefined, QUIET);
  await box.result(distant.queue('mail').add(0));
  const names = Array.from({ length: 500 }, (_, n) => `stream-${n}`);
  await box.result(Promise.all(names.map((name) => distant.stream(name).append([{ key: 'a', body: 0 }]))));
  await box.result(distant.close());
  requests.mockClear();
  await box.advance(10_000);
  expect(await addedTo('mail')).toBe(1);
  expect(requests).not.toHaveBeenCalled();

  // No event has been marked as counted without being reported.
  for (const name of names) await shared.stream(name).append([{ key: 'a', body: 1 }]);
  for (const name of names) expect((await shared.stream(name).stats()).total.added).toBe(2);
});

test('close() writes the figures although looking up the jobs of all transactions would take too long', async () => {
  const { backend: real, context } = shared;
  const queues = intercept(real.queues!, (_method, _subject, send) => sleep(context.env, 100).then(send));
  const backend = viewOf(real, (name) => (name === 'queues' ? queues : Reflect.get(real, name)));
  const distant = new Coordinator(backend, context.env, undefined, QUIET);
  for (let n = 0; n < 50; n++) Meter.of(distant.context, `queue/mail-${n}`)!.addedJobs(['missing'], true);
  await box.result(distant.close());
  // The first job was looked up. The last one is taken as committed.
  expect([await addedTo('mail-0'), await addedTo('mail-49')]).toEqual([0, 1]);
});

test('with stats: false nothing is recorded, but the figures of others can be read', async () => {
  const silent = box.instance({ stats: false });
  await silent.queue('mail').add(0);
  await box.result(
    silent
      .queue('mail')
      .work(() => {})
      .stopWhenEmpty(),
  );
  await box.advance(2 * MINUTE_MS);
  expect(await keys('stats/')).toEqual([]);
  await shared.queue('mail').add(0);
  await box.advance(MINUTE_MS);
  expect((await silent.queue('mail').stats()).total).toMatchObject({ added: 1, completed: 0 });
  expect(() => box.instance({ stats: 0 as never })).toThrow('stats must be true or false');
});

test('a write whose response was lost counts once, even if it was merged before it is repeated', async () => {
  let losses = 3;
  const own = withPut(async (send) => {
    await send();
    if (losses-- > 0) throw new EngineError('unavailable', 'the connection broke');
  });
  await own.queue('mail').add(0);
  for (let minute = 0; minute < 5; minute++) {
    await box.advance(MINUTE_MS);
    expect([await addedTo('mail'), (await own.queue('mail').stats()).total.added]).toEqual([1, 1]);
    for (const _ of [1, 2]) await merge();
  }
  expect([losses, await keys('stats/new/')]).toEqual([-1, []]);
});

test('a write that is refused fails no work, is reported once, and is made up for', async () => {
  const onWarning = vi.fn();
  let isRefused = true;
  const own = withPut((send) => (isRefused ? Promise.reject(new EngineError('refused', 'no privilege')) : send()), {
    onWarning,
  });
  own.queue('mail').work(() => 'sent');
  for (const _ of [1, 2, 3]) {
    expect(await box.result(own.queue('mail').result(await own.queue('mail').add(0)))).toBe('sent');
    await box.advance(MINUTE_MS);
  }
  expect(onWarning.mock.calls).toMatchObject([[{ code: 'QUORATE_STATS' }]]);
  isRefused = false;
  await box.advance(MINUTE_MS);
  expect(await addedTo('mail')).toBe(3);
});

test('a merge may stop after any request, and its figures are right then and after the next merge', async () => {
  for (let [stopAt, isComplete] = [1, false]; !isComplete; stopAt++) {
    for (const writer of [box.instance(), box.instance()]) {
      for (const name of ['a', 'b']) await writer.queue(name).add(0);
      await box.result(writer.close());
    }
    let requests = 0;
    const failing = intercept(shared.backend.records, (_method, _key, send) =>
      ++requests < stopAt ? send() : Promise.reject(new Error('crashed')),
    );
    await merge(failing).catch(() => {});
    isComplete = requests < stopAt;
    expect([await addedTo('a'), await addedTo('b')]).toEqual([2 * stopAt, 2 * stopAt]);
    await Promise.all([merge(), merge()]);
    expect((await shared.admin.stats({ intervalMs: HOUR_MS })).map(({ total }) => total.added)).toEqual([
      2 * stopAt,
      2 * stopAt,
    ]);
  }
});

test('busy processes merge their reports, and delete minutes after two days and hours after 30', async () => {
  await writeStats(shared.context, [{ kind: 'queue', name: 'old', at: box.now(), added: 7 }]);
  const beBusy = async (): Promise<void> => {
    for (let minute = 0; minute < 12; minute++) {
      await shared.queue('busy').add(0);
      await box.advance(MINUTE_MS);
    }
  };
  const old = async (): Promise<string[]> =>
    (await keys('stats/')).flatMap((key) => (key.endsWith('/old') ? key.split('/')[1]! : []));
  await box.advance(2 * DAY_MS - HOUR_MS);
  await beBusy();
  expect(await old()).toEqual(['hours', 'minutes']);
  expect((await keys('stats/new/')).length).toBeLessThan(10);
  await box.advance(3 * HOUR_MS);
  await beBusy();
  expect(await old()).toEqual(['hours']);
  expect(await shared.queue('old').stats({ since: new Date(0) })).toMatchObject({
    intervalMs: HOUR_MS,
    total: { added: 7 },
  });
  await box.advance(29 * DAY_MS);
  await beBusy();
  expect(await old()).toEqual([]);
});

test('any number of errors and step names takes bounded space, and the frequent ones are kept', async () => {
  const word = (n: number): string => String(n).replace(/\d/g, (digit) => 'abcdefghij'[Number(digit)]!);
  const samples = Array.from({ length: 900 }, (_, n) => {
    const name = n % 3 === 0 ? 'frequent' : word(n);
    const errors = [{ error: new Error(name.padEnd(900, 'x')), failed: 1 }];
    return [null, name].map(
      (part) =>
        ({ kind: 'workflow', name: 'w', ...(part && { part }), at: ago((n % 50) * MINUTE_MS), errors }) as const,
    );
  });
  await writeStats(shared.context, samples.flat());
  for (const key of await keys('stats/'))
    expect((await shared.backend.records.get(key))!.value.length).toBeLessThan(40_000);
  const { total, errors, parts } = await shared.admin.workflow('w').stats();
  expect([total.failed, parts.reduce((sum, { failed }) => sum + failed, 0), parts.length]).toEqual([900, 900, 51]);
  expect(errors.slice(0, 2)).toMatchObject([{ id: 'other' }, { count: 300 }]);
  expect(parts).toContainEqual(expect.objectContaining({ name: 'frequent', failed: 300 }));
});

test('errors are grouped without their variable parts, with their times and an example', async () => {
  const mail = shared.queue<string>('mail');
  mail.work(({ data }) => Promise.reject(permanent(data)));
  for (const data of ['no user 17', 'upstream returned 503', 'no user 4']) {
    await mail.add(data, { id: data });
    await box.advance(MINUTE_MS);
  }
  const { id } = errorGroupOf((await mail.get('no user 17'))!.errorDetails!);
  expect((await mail.stats()).errors).toMatchObject([
    {
      id,
      name: 'Error',
      message: 'no user *',
      count: 2,
      failed: 2,
      firstAt: new Date(START),
      lastAt: ago(MINUTE_MS),
      example: { message: 'no user 4', id: 'no user 4' },
    },
    { message: 'upstream returned *', count: 1, example: { message: 'upstream returned 503' } },
  ]);
});

test('a codec encodes the errors, and a process without it sees only their number', async () => {
  let count = 0;
  const codec = {
    encode: (text: string) => `${count++} ${btoa(text)}`,
    decode: (text: string) => atob(text.split(' ')[1]!),
  };
  const mail = box.instance({ ...QUIET, codec }).queue('mail');
  mail.work(() => Promise.reject(permanent('secret')));
  for (const _ of [1, 2]) {
    await mail.add(0);
    await box.advance(MINUTE_MS);
  }
  const { id } = errorGroupOf({ name: 'Error', message: 'secret' });
  for (const _ of ['reports', 'archives']) {
    for (const key of await keys('stats/'))
      expect(new TextDecoder().decode((await shared.backend.records.get(key))!.value)).not.toMatch(
        new RegExp(`secret|${id}`),
      );
    expect((await mail.stats()).errors).toMatchObject([{ id, message: 'secret', count: 2 }]);
    expect((await shared.queue('mail').stats()).errors).toMatchObject([
      { id: 'encoded', message: '[encoded]', count: 2 },
    ]);
    await merge();
  }
});

test('a consumer measures the lag of its group, and the duration of a run includes its waits', async () => {
  const events = shared.stream('events', { partitions: 1 });
  events.consume('mail', () => Promise.reject(new Error('down')));
  await box.result(events.append([1, 2, 3].map((body) => ({ key: 'a', body }))));
  const orders = shared.workflow('orders', (wf) => wf.sleep('pause', 20_000));
  orders.work();
  await orders.start('1');
  await box.advance(MINUTE_MS);
  expect(await events.stats()).toMatchObject({ total: { backlog: 3 }, parts: [{ name: 'mail', backlog: 3 }] });
  expect((await orders.stats()).total.run).toMatchObject({ count: 1, maxMs: 20_000 });
});

test('percentiles are within 10%', () => {
  const [histogram, copy] = [new Histogram(), new Histogram()];
  for (let ms = 1; ms <= 10_000; ms++) histogram.add(ms);
  copy.merge(histogram.stored);
  const { p50Ms, p95Ms, p99Ms, ...others } = copy.summary!;
  expect(others).toEqual({ count: 10_000, meanMs: 5001, maxMs: 10_000 });
  for (const ratio of [p50Ms / 5000, p95Ms / 9500, p99Ms / 9900]) expect(Math.abs(ratio - 1)).toBeLessThan(0.1);
});

test('the period has whole points, and one that cannot be served is refused', async () => {
  const mail = shared.queue('mail');
  expect((await mail.stats()).points).toHaveLength(60);
  expect((await mail.stats({ since: ago(DAY_MS), intervalMs: 15 * MINUTE_MS })).points).toHaveLength(97);
  expect((await mail.stats({ since: ago(-DAY_MS) })).points).toEqual([]);
  await expect(mail.stats({ since: ago(3 * DAY_MS), intervalMs: MINUTE_MS })).rejects.toThrow('kept for two days');
  await expect(mail.stats({ intervalMs: 1000 })).rejects.toThrow('multiple of 60,000');
  await expect(mail.stats({ since: ago(0), until: ago(1) })).rejects.toThrow('must not be later');
  await expect(mail.stats({ since: '1h' as never })).rejects.toThrow('valid Date');
  await expect(shared.admin.stats({ kind: 'lock' as never })).rejects.toThrow('kind must be');
});
