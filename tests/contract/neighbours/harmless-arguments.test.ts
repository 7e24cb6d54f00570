/** An argument with one obvious meaning is accepted by every call that takes its kind. */
import type { Coordinator, PointInTime } from '@quorate/engines';
import { type Sandbox, sandbox } from '@quorate/engines/testing';
import { defineActor, startActors } from 'quorate/actors';
import { expect, test } from 'vitest';

const NOW_MS = Date.UTC(2030, 0);
const LATER_MS = NOW_MS + 3_600_000;
const INVALID = { code: 'invalid-argument' };
const ignore = (): void => {};
const newWorld = (): Sandbox => sandbox({ ioMaxMs: 0, now: NOW_MS });

type Due = { readonly delayMs: number } | { readonly runAt: PointInTime };

/** Each makes something due, and calls `ring` when that runs. */
const TIMED: Record<string, (shared: Coordinator, due: Due, ring: () => void) => Promise<unknown>> = {
  'add()'(shared, due, ring) {
    shared.queue('queue').work(ring);
    return shared.queue('queue').add(1, due);
  },
  async 'update()'(shared, due, ring) {
    const queue = shared.queue('queue');
    await queue.update(await queue.add(1, { delayMs: 1e9 }), due);
    queue.work(ring);
  },
  'job.postpone()'(shared, due, ring) {
    let isFirst = true;
    shared.queue('queue').work((job) => {
      if (!isFirst) return ring();
      isFirst = false;
      job.postpone(due);
    });
    return shared.queue('queue').add(1);
  },
  'start()'(shared, due, ring) {
    const workflow = shared.workflow('workflow', (wf) => wf.step('ring', ring));
    workflow.work();
    return workflow.start('run', undefined, { ...due, deadlineMs: 60_000 });
  },
  'a sleep'(shared, due, ring) {
    const workflow = shared.workflow('workflow', async (wf) => {
      await ('runAt' in due ? wf.sleepUntil('sleep', due.runAt) : wf.sleep('sleep', due.delayMs));
      await wf.step('ring', ring);
    });
    workflow.work();
    return workflow.start('run');
  },
  async 'an alarm'(shared, due, ring) {
    const clock = defineActor('clock', {
      state: () => 0,
      calls: { set: (self) => self.alarm('ring', due) },
      alarms: { ring },
    });
    await (await startActors(shared, { clock }, { shards: 1, tls: false })).clock('one').set();
  },
};

/** Some builds of Node.js lack `Temporal`. A polyfill's objects have the same field. */
function timesOf(ms: number): PointInTime[] {
  const instant = globalThis.Temporal?.Instant.fromEpochMilliseconds(ms);
  return [
    new Date(ms),
    ...(instant ? [instant, instant.toZonedDateTimeISO('Asia/Tokyo')] : [{ epochMilliseconds: ms }]),
  ];
}

test.each(Object.keys(TIMED))('%s accepts a negative delay, and every kind of time', async (name) => {
  for (const due of [{ delayMs: -5000 }, ...timesOf(LATER_MS).map((runAt) => ({ runAt }))]) {
    await using world = newWorld();
    const { promise, resolve } = Promise.withResolvers<number>();
    await world.result(TIMED[name]!(world.instance(), due, () => resolve(world.now().getTime())));
    const lateMs = (await world.result(promise)) - ('runAt' in due ? LATER_MS : NOW_MS);
    expect(lateMs).toBeGreaterThanOrEqual(0);
    expect(lateMs).toBeLessThan(5000);
  }
});

/** Creates a finished job, a finished run and an event before `LATER_MS`, and others after it. */
async function withHistory(world: Sandbox) {
  const shared = world.instance();
  const [queue, stream] = [shared.queue('queue'), shared.stream<string>('stream')];
  const workflow = shared.workflow('workflow', async () => {});
  queue.work(ignore, { keepMs: 1e9 });
  workflow.work({ keepMs: 1e9 });
  for (const id of ['early', 'late']) {
    await Promise.all([queue.add(1, { id }), workflow.start(id), stream.append([{ key: id, body: id }])]);
    await world.advance(2 * (LATER_MS - NOW_MS));
  }
  return { shared, queue, stream, workflow };
}

test('listings, statistics and streams accept every kind of time', async () => {
  await using world = newWorld();
  const { queue, stream, workflow } = await withHistory(world);
  for (const [n, time] of timesOf(LATER_MS).entries()) {
    const consumed: string[] = [];
    const consume = () => stream.consume(`group ${n}`, ({ body }) => void consumed.push(body), { from: time });
    await world.result(consume().stopWhenCaughtUp());
    await stream.seek(`group ${n}`, time);
    await world.result(consume().stopWhenCaughtUp());
    expect({
      jobs: (await queue.list('completed', { finishedSince: time })).jobs.map(({ id }) => id),
      runs: (await workflow.find({ until: time })).runs.map(({ id }) => id),
      events: (await stream.browse({ from: time })).events.map(({ body }) => body),
      added: (await queue.stats({ since: time })).total.added,
      consumed,
    }).toEqual({ jobs: ['late'], runs: ['early'], events: ['late'], added: 1, consumed: ['late', 'late'] });
    await using other = sandbox({ now: time });
    expect(other.now()).toEqual(new Date(LATER_MS));
  }
  await expect(queue.add(1, { runAt: { year: 2030, month: 1, day: 1 } as never })).rejects.toMatchObject(INVALID);
});

test('a listing accepts an undefined state or time, but no undefined key, and a change accepts neither', async () => {
  await using world = newWorld();
  const { shared, queue, stream, workflow } = await withHistory(world);
  const period = { since: undefined, until: undefined };
  const finish = { finishedSince: undefined, finishedUntil: undefined };
  const form = { state: undefined, ...period, ...finish };
  expect((await workflow.find(form)).runs).toHaveLength(2);
  expect(await workflow.counts(form)).toEqual(await workflow.counts());
  expect((await queue.list('completed', finish)).jobs).toHaveLength(2);
  for (const subject of [queue, stream, workflow, shared.admin])
    expect(await subject.stats(period)).toEqual(await subject.stats());
  for (const name of ['key', 'tag', 'idPrefix'])
    await expect(workflow.find({ ...form, [name]: undefined }), name).rejects.toMatchObject(INVALID);
  for (const name of Object.keys(form))
    await expect(workflow.cancelAll({ tag: 'tag', [name]: undefined }), name).rejects.toMatchObject(INVALID);
});

test('an amount of 0 passes a limit that is used up, and overtakes its waiters', async () => {
  await using world = newWorld();
  const limit = world.instance().limit('limit', { max: 1, windowMs: 60_000 });
  await limit.acquire();
  const waiting = limit.acquire();
  await limit.acquire({ amount: 0 });
  expect(await limit.tryAcquire({ amount: 0 })).toMatchObject({ taken: true, retryAfterMs: 0, remaining: 0 });
  expect(world.now()).toEqual(new Date(NOW_MS));
  await world.result(waiting);
});

test('the refusal of a repeat with other content names whenUsed', async () => {
  await using world = newWorld();
  const shared = world.instance();
  const workflow = shared.workflow('workflow', (wf, _input: number) => wf.receive('never'));
  const repeats: ((n: number) => Promise<unknown>)[] = [
    (n) => shared.queue('queue').add(n, { id: 'id' }),
    (n) => shared.stream('stream').append([{ id: 'id', key: 'key', body: n }]),
    (n) => workflow.start('run', n),
    (n) => workflow.signal('run', 'signal', n, { dedupeKey: 'id' }),
  ];
  for (const repeat of repeats) {
    await repeat(1);
    await expect(repeat(2)).rejects.toThrow("whenUsed: 'ignore'");
  }
});
