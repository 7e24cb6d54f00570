import { setTimeout as realDelay } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import type { Coordinator } from '../coordinator.ts';
import { sandbox } from './sandbox.ts';

const [HOUR, DAY] = [3_600_000, 86_400_000];
const now = new Date('2030-01-01T00:00:00Z');
const forever = (): Promise<never> => new Promise(() => {});

test('advance() runs what falls due in order, and waits for the real I/O of handlers', async () => {
  await using box = sandbox({ now, ioMaxMs: 60_000 });
  const shared = box.instance();
  const seen: string[] = [];
  const note = async (what: string): Promise<void> => {
    await realDelay(5);
    seen.push(`${what} ${box.now().toISOString().slice(8, 16)}`);
  };
  const queue = shared.queue<string>('reminders');
  queue.work((job) => note(job.data));
  await shared.cron('report', { cron: '0 3 * * *' }, () => note('report'));
  await queue.add('late', { delayMs: 30 * HOUR });
  await queue.add('early', { delayMs: HOUR });
  await queue.add('too late', { delayMs: 3 * DAY });
  await box.advance(2 * DAY);
  expect(seen).toEqual(['early 01T01:00', 'report 01T03:00', 'report 02T03:00', 'late 02T06:00']);
  expect(box.now()).toEqual(new Date('2030-01-03T00:00:00Z'));
});

test('a job has run when the clock has been advanced by exactly its delay', async () => {
  await using box = sandbox();
  const [queue, handler] = [box.instance().queue('q'), vi.fn()];
  queue.work(handler);
  const id = await queue.add(1, { delayMs: DAY });
  await box.advance(DAY - 60_000);
  expect(handler).not.toHaveBeenCalled();
  await box.advance(60_000);
  expect(await queue.get(id)).toMatchObject({ state: 'completed' });
});

test('a call that needs a timer finishes without advance()', async () => {
  await using box = sandbox();
  const queue = box.instance().queue<number, number>('q');
  queue.work((job) => job.data * 2);
  expect(await queue.result(await queue.add(21, { delayMs: 5 }))).toBe(42);
});

test('a handler that waits for the clock holds it up for ioMaxMs only', async () => {
  await using box = sandbox({ ioMaxMs: 10 });
  const shared = box.instance();
  const [queue, limit] = [shared.queue('q'), shared.limit('l', { max: 1, windowMs: 60_000 })];
  queue.work(() => limit.run(() => {}));
  await queue.addMany([{ data: 1 }, { data: 2 }]);
  await box.advance(120_000);
  expect(await queue.counts()).toMatchObject({ completed: 2 });
});

test('the lock of a crashed instance expires after its ttlMs, and one of a live instance never does', async () => {
  await using box = sandbox();
  const [a, b] = [box.instance(), box.instance()];
  const held = await a.lock('l', { ttlMs: 60_000 }).acquire();
  await box.advance(100 * DAY);
  expect({ isLost: held.signal.aborted, other: await b.lock('l').tryAcquire() }).toEqual({ isLost: false });
  await box.crash(a);
  await box.advance(50_000);
  expect(await b.lock('l').tryAcquire()).toBeUndefined();
  await box.advance(10_000);
  expect((await b.lock('l').tryAcquire())?.token).toBeGreaterThan(held.token);
  await a.close();
});

type Start = (shared: Coordinator, handler: () => unknown, isFirst: boolean) => Promise<unknown>;

const FEATURES = Object.entries<Start>({
  async queue(shared, handler, isFirst) {
    shared.queue('q').work(handler);
    if (isFirst) await shared.queue('q').add(1);
  },
  async cron(shared, handler, isFirst) {
    const job = await shared.cron('c', { cron: '0 0 1 6 *' }, handler);
    if (isFirst) await job.runNow();
  },
  async outbox(shared, handler, isFirst) {
    void shared.outbox().relay(handler);
    if (isFirst) await shared.outbox().send(undefined, { key: 'k', body: 1 });
  },
  async saga(shared, handler, isFirst) {
    const sagas = shared.sagas('s', [{ name: 'step', run: handler }]);
    void sagas.recover();
    if (isFirst) void sagas.run('id', 1);
  },
});

test.each(FEATURES)('the %s work of a crashed instance runs again elsewhere', async (_, start) => {
  await using box = sandbox({ now, ioMaxMs: 0 });
  const [first, second] = [vi.fn(forever), vi.fn()];
  const crashing = box.instance();
  await start(crashing, first, true);
  await box.advance(1000);
  await start(box.instance({ onWarning() {} }), second, false);
  await box.advance(1000);
  expect(second).not.toHaveBeenCalled();
  await box.crash(crashing);
  await box.advance(60_000);
  expect({ first: first.mock.calls.length, second: second.mock.calls.length }).toEqual({ first: 1, second: 1 });
});

test.each(FEATURES)('with repeat, the %s handler runs twice', async (_, start) => {
  await using box = sandbox({ now, repeat: true });
  const handler = vi.fn();
  await start(box.instance(), handler, true);
  await box.advance(60_000);
  expect(handler).toHaveBeenCalledTimes(2);
});

test('a lock that an instance is acquiring when it crashes expires after its ttlMs', async () => {
  await using box = sandbox({ ioMaxMs: 0 });
  const survivor = box.instance();
  for (let microtasks = 0; microtasks < 40; microtasks++) {
    const [crashing, name] = [box.instance(), `report-${microtasks}`];
    void crashing.lock(name, { ttlMs: 1000 }).tryAcquire();
    for (let count = 0; count < microtasks; count++) await Promise.resolve();
    await box.crash(crashing);
    await box.advance(2000);
    expect(await survivor.lock(name, { ttlMs: 1000 }).tryAcquire(), `after ${microtasks} microtasks`).toBeDefined();
  }
});

test('a handler that outlives the crash of its instance stores nothing', async () => {
  await using box = sandbox({ ioMaxMs: 0 });
  const [a, b] = [box.instance(), box.instance()];
  let resume = (): void => {};
  a.queue('q').work(async () => {
    await new Promise<void>((resolve) => {
      resume = resolve;
    });
    await a.queue('next').add(1);
  });
  await b.queue('q').add(1);
  await box.advance(0);
  await box.crash(a);
  resume();
  await box.advance(1000);
  expect(await b.queues()).toMatchObject([{ name: 'q', running: 1 }]);
});

test('a sandbox works while fake timers are installed', async () => {
  vi.useFakeTimers();
  try {
    await using box = sandbox();
    const [queue, handler] = [box.instance().queue('q'), vi.fn()];
    queue.work(handler);
    await queue.add(1, { delayMs: HOUR });
    await box.advance(HOUR);
    expect(handler).toHaveBeenCalledOnce();
  } finally {
    vi.useRealTimers();
  }
});

test('close() does not wait in real time for a lock that was never released, and later calls are refused', async () => {
  const box = sandbox();
  const held = await box.instance().lock('l').acquire();
  await box.close();
  expect(held.signal.aborted).toBe(true);
  await expect(box.advance(1)).rejects.toMatchObject({ code: 'closed' });
});

test('invalid arguments are refused by name', async () => {
  expect(() => sandbox({ repeats: true } as never)).toThrow('did you mean "repeat"');
  await using box = sandbox();
  await using other = sandbox();
  await expect(box.advance(-1)).rejects.toThrow('ms must be a number >= 0');
  await expect(box.crash(other.instance())).rejects.toThrow('of the same sandbox');
});
