import { expect, test } from 'vitest';
import type { Coordinator } from '../../coordinator.ts';
import { sandbox } from '../../testing/sandbox.ts';

const CALLS: Record<string, (shared: Coordinator) => Promise<unknown>> = {
  'lock.run': (shared) => shared.lock('l').run(() => {}),
  'lock.tryAcquire': (shared) => shared.lock('l').tryAcquire(),
  'semaphore.run': (shared) => shared.semaphore('s', { size: 2 }).run(() => {}),
  'cache.get': (shared) => shared.cache('c', String, { freshMs: 1000 }).get('k'),
  'cache.invalidate': (shared) => shared.cache('c', String, { freshMs: 1000 }).invalidate('k'),
  'outbox.send': (shared) => shared.outbox().send(undefined, { key: 'k', body: 1 }),
  once: (shared) => shared.once('k', () => 1),
  'queue.add': (shared) => shared.queue('q').add(1),
  'stream.append': (shared) => shared.stream('s').append([{ key: 'k', body: 1 }]),
  'workflow.start': (shared) => shared.workflow('w', async () => {}).start('1', undefined),
  'workflow.signal': (shared) =>
    shared.workflow('w', async (_wf, _input: number) => {}).signal('1', 'go', 1, { startWith: 1 }),
};

test.each(Object.entries(CALLS))('%s is refused while pending calls have used up their memory', async (_, call) => {
  await using box = sandbox({ ioMaxMs: 0 });
  const shared = box.instance();
  const { calls } = shared.context.memory;
  const others = calls.open({});
  others.add(calls.maxBytes);
  await expect(call(shared)).rejects.toMatchObject({ reason: 'overloaded', outcome: 'not-applied' });
  others.add(-calls.maxBytes);
  await box.result(call(shared));
  expect(calls.sizeBytes).toBe(0);
});

test.each(Object.entries(CALLS))('%s is not refused because of calls that were made after it', async (_, call) => {
  await using box = sandbox({ ioMaxMs: 0 });
  const shared = box.instance();
  const { calls } = shared.context.memory;
  const result = call(shared);
  calls.open(box).add(calls.maxBytes);
  await box.result(result);
  expect(calls.sizeBytes).toBe(calls.maxBytes);
});

test('the startWith of a pending signal counts towards the memory of pending calls', async () => {
  await using box = sandbox({ ioMaxMs: 0 });
  const shared = box.instance();
  const { calls } = shared.context.memory;
  const workflow = shared.workflow('w', async (_wf, _input: string) => {});
  const startWith = 'x'.repeat(100_000);
  const sent = workflow.signal('1', 'go', true, { startWith });
  expect(calls.sizeBytes).toBeGreaterThan(startWith.length);
  await box.result(sent);
  expect(calls.sizeBytes).toBe(0);
});

test('a step cannot emit while pending calls have used up their memory, and its output is released', async () => {
  await using box = sandbox({ ioMaxMs: 0 });
  const shared = box.instance();
  const { calls } = shared.context.memory;
  const others = calls.open({});
  const workflow = shared.workflow('w', (wf) =>
    wf.step('write', ({ emit }) => {
      emit('first');
      others.add(calls.maxBytes);
      expect(() => emit('second')).toThrow('faster than the backend');
      others.add(-calls.maxBytes);
    }),
  );
  workflow.work();
  await workflow.start('1');
  await box.result(workflow.result('1'));
  expect(calls.sizeBytes).toBe(0);
});
