import { expect, test } from 'vitest';
import { sandbox } from '../../../testing/sandbox.ts';
import type { QueueWorkOptions } from '../options.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** A queue with one worker for each of `options`. They share a backend, but not a coordinator. */
function withWorkers(...options: QueueWorkOptions[]) {
  const box = sandbox({ ioMaxMs: 0 });
  const open = () => box.instance({ onWarning() {} }).queue<string>('mail');
  const ran: string[] = [];
  const work = (each: QueueWorkOptions) =>
    open().work(({ data }) => {
      if (data === 'bad') throw Object.assign(new Error('no'), { retryable: false });
      ran.push(data);
    }, each);
  return { box, queue: open(), ran, work, workers: options.map(work) };
}

test('by default a completed job is kept for an hour, and its chosen id for seven days', async () => {
  const { box, queue, ran } = withWorkers({});
  await queue.add('first', { id: 'x' });
  await box.advance(2 * HOUR_MS);
  expect(await queue.get('x')).toBeUndefined();
  await box.advance(6 * DAY_MS);
  await queue.add('within the week', { id: 'x', whenUsed: 'ignore' });
  await box.advance(DAY_MS);
  await queue.add('after the week', { id: 'x' });
  await box.advance(1000);
  expect(ran).toEqual(['first', 'after the week']);
});

test('keepMs also limits how long an id is remembered, and purge() forgets it', async () => {
  for (const keepMs of [0, 2 * HOUR_MS, undefined]) {
    const { box, queue, ran } = withWorkers({ keepMs });
    await queue.add('first', { id: 'x' });
    await box.advance(3 * HOUR_MS);
    if (keepMs === undefined) await queue.purge('completed');
    await queue.add('second', { id: 'x' });
    await box.advance(1000);
    expect(ran).toEqual(['first', 'second']);
  }
});

test('a dead letter stays unless a worker sets keepDeadMs', async () => {
  const { box, queue, work } = withWorkers({});
  await queue.add('bad');
  await box.advance(60 * DAY_MS);
  expect((await queue.counts()).dead).toBe(1);
  work({ keepDeadMs: DAY_MS });
  await box.advance(1000);
  expect((await queue.counts()).dead).toBe(0);
});

test('workers without keepMs follow the period that another has set, until one sets a shorter one', async () => {
  const { box, queue, workers, work } = withWorkers({}, { keepMs: 10 * DAY_MS });
  await box.advance(1000);
  await workers[1]!.stop();
  const id = await queue.add('x');
  await box.advance(9 * DAY_MS);
  expect((await queue.get(id))?.state).toBe('completed');
  await box.advance(2 * DAY_MS);
  expect(await queue.get(id)).toBeUndefined();

  await work({ keepMs: HOUR_MS }).stopWhenEmpty();
  await box.advance(60_000);
  const later = await queue.add('y');
  await box.advance(2 * HOUR_MS);
  expect(await queue.get(later)).toBeUndefined();
});

test('a large keepMax is enforced late, but also when the worker stays idle', async () => {
  const { box, queue } = withWorkers({ keepMax: 1500 });
  await queue.addMany(Array.from({ length: 1500 }, () => ({ data: 'kept' })));
  await box.advance(5000);
  for (const waitMs of [300, 300]) {
    await queue.add('extra');
    await box.advance(waitMs);
  }
  expect((await queue.counts()).completed).toBeGreaterThan(1500);
  await box.advance(2000);
  expect((await queue.counts()).completed).toBe(1500);
});
