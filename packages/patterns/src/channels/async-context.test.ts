import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, test } from 'vitest';
import { SingularUpdateQueue } from './singular-update-queue.ts';

const user = new AsyncLocalStorage<string>();

test.each([1, 2, 1_000])(
  'a batch of up to %i updates runs in the async context of its first submitter',
  async (batchMax) => {
    const batches: string[] = [];
    const queue = new SingularUpdateQueue(
      async (names: readonly string[]) => {
        await Promise.resolve();
        batches.push(`${names[0]} as ${user.getStore()}`);
        return names;
      },
      { batchMax },
    );
    const submit = (name: string): Promise<string> => user.run(name, () => queue.submit(name));
    for (const group of [['ann'], ['ben', 'cat', 'dan', 'eve', 'fay']]) {
      for (const name of group) void submit(name);
      for (let i = 0; i < 3; i++) await Promise.resolve();
    }
    await submit('gus');
    await queue.idle();
    await submit('hal');
    for (const batch of batches) expect(batch).toMatch(/^(\w+) as \1$/);
    expect(batches.length).toBe({ 1: 8, 2: 5, 1000: 4 }[batchMax]);
  },
);

test('a queue that was closed while a batch was about to begin becomes idle', async () => {
  const queue = new SingularUpdateQueue((updates: readonly number[]) => updates);
  const update = queue.submit(1);
  queue.close();
  await expect(update).rejects.toThrow('closed');
  await queue.idle();
  expect(queue.queued).toBe(0);
});
