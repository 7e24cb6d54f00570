import { memory } from 'quorate/engines/memory';
import { expect, test } from 'vitest';
import { Operator } from './operator.fixture.ts';
import { range } from './scenario.fixture.ts';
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
