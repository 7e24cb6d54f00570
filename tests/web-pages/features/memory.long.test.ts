import { setTimeout as sleep } from 'node:timers/promises';
import { memory } from 'quorate/engines/memory';
import { expect, test } from 'vitest';
import { Operator } from './operator.fixture.ts';
import { fail, range } from './scenario.fixture.ts';
import { describeDashboard, QUIET } from './suite.fixture.ts';

describeDashboard(async () => memory(QUIET));

test('Cancel all takes a long list in parts whose requests stay below a mebibyte', async () => {
  await using shared = memory(QUIET);
  const queue = shared.queue('backlog');
  for (const _ of range(6)) await queue.addMany(range(10_000).map((data) => ({ data })));
  const all = (await new Operator(shared).open('queues', { queue: 'backlog' })).button('Cancel all');
  const { message, params } = await all.preview();
  expect(message).toBe('This cancels the first 50,000 jobs. Repeat it for the rest.');
  expect(JSON.stringify(params).length).toBeLessThan(2 ** 20);
  expect([(await all.confirm(params)).message, (await all.click()).message]).toEqual([
    'Cancelled 50,000 jobs.',
    'Cancelled 10,000 jobs.',
  ]);
});

test('Redrive all keeps the order of a key whose first job has failed last, a page later', async () => {
  await using shared = memory(QUIET);
  const queue = shared.queue<string>('mail');
  const failAll = () => queue.work(fail, { whenPoisoned: 'skip', concurrentMax: 100 }).stopWhenEmpty();
  await queue.add('first', { id: 'first', key: 'acme' });
  await sleep(5);
  await queue.add('second', { key: 'acme' });
  await failAll();
  await queue.addMany(range(1000).map(() => ({ data: 'other' })));
  await failAll();
  await queue.redrive('first');
  await failAll();
  await sleep(5);
  await (await new Operator(shared).open('queues', { queue: 'mail', state: 'dead' })).button('Redrive all').click();
  const order: string[] = [];
  await queue.work(({ key, data }) => void (key && order.push(data)), { concurrentMax: 100 }).stopWhenEmpty();
  expect(order).toEqual(['first', 'second']);
});
