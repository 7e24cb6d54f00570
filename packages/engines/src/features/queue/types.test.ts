import { expect, expectTypeOf, test } from 'vitest';
import type { Coordinator } from '../../coordinator.ts';
import type { QueueSchema } from '../queue-jobs/schema.ts';
import { simulated } from '../workflow/workflow.fixture.ts';

const withDefault: QueueSchema<{ size?: number | undefined }, { size: number }> = {
  '~standard': {
    version: 1,
    validate: (value) =>
      typeof value === 'object' ? { value: { size: 1, ...value } } : { issues: [{ message: 'expected an object' }] },
  },
};

test('the schema of the results gives them their type, and a job with another result is dead-lettered', () =>
  simulated(async ({ shared }) => {
    const images = shared.queue('images', { schema: withDefault, result: withDefault });
    images.work(({ data }) => (data.size === 1 ? {} : 'large') as never);
    const result = await images.result(await images.add({}));
    expectTypeOf(result).toEqualTypeOf<{ size: number }>();
    expect(result).toEqual({ size: 1 });
    await expect(images.result(await images.add({ size: 2 }))).rejects.toThrow('the result does not match');
  }));

test.each([
  ['true, false or { waitMaxMs }', { debounce: 5 }],
  ['"maxWait"', { debounce: { maxWait: 5 } }],
  ['debounce.waitMaxMs must be', { debounce: { waitMaxMs: -1 } }],
  ['instead of runAt', { debounce: { waitMaxMs: 5 }, runAt: new Date(0) }],
])('a debounce is refused: %s', (message, options) =>
  simulated(({ shared }) =>
    expect(shared.queue('jobs').add(1, { dedupeKey: 'k', ...options } as never)).rejects.toThrow(message),
  ),
);

/** The compiler checks this function. It is never called. */
export async function wrongPrograms(shared: Coordinator): Promise<void> {
  const named = shared.queue<{ size: number }, string>('images', { schema: withDefault });
  expectTypeOf(await named.result('id')).toEqualTypeOf<string>();
  named.work((job) => (job.data.size > 0 ? 'done' : job.postpone({ delayMs: 1 })));
  // @ts-expect-error: the schema has another output
  shared.queue<{ size: string }, string>('images', { schema: withDefault });
  // @ts-expect-error: the result is an object
  shared.queue('images', { result: withDefault }).work(() => 'done');
  // @ts-expect-error: the size is a number
  await shared.queue('images', { schema: withDefault }).add({ size: 'large' });
}
