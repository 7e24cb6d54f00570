import { expect, expectTypeOf, test } from 'vitest';
import * as ready from './index.ts';

test('former names are aliases of the current ones', () => {
  expect(ready.inTurn).toBe(ready.keyedMutex);
  expect(ready.GaveUpError).toBe(ready.RetriesExhaustedError);
  expect(ready.AnswerError).toBe(ready.ResponseError);
  expectTypeOf<
    [ready.InTurn, ready.InTurnOptions, ready.Places, ready.BatchAnswer<1>, ready.OtherAnswer<1>]
  >().toEqualTypeOf<
    [ready.KeyedMutex, ready.KeyedMutexOptions, ready.BulkheadGuard, ready.BatchResult<1>, ready.FallbackHandler<1>]
  >();
  expectTypeOf<[ready.Surroundings, ready.InSurroundings, ready.IdMaker, ready.OutboxSender]>().toEqualTypeOf<
    [ready.Runtime, ready.RuntimeOptions, ready.IdGenerator, ready.OutboxRelay]
  >();
});

test('renamed errors keep their name and code', () => {
  expect(new ready.RetriesExhaustedError(2, 'down', '')).toMatchObject({ name: 'GaveUpError', code: 'gave-up' });
  expect(new ready.ResponseError(500).name).toBe('AnswerError');
});

test('forget() invalidates a cached value', async () => {
  let loads = 0;
  const value = ready.cached((_key: string) => ++loads);
  await value('a');
  value.forget('a');
  expect(await value('a')).toBe(2);
});

test('heard() and forget() of a failure detector still work', () => {
  const peers = ready.failureDetector();
  peers.heard('a');
  expect(peers.isAlive('a')).toBe(true);
  peers.forget('a');
  expect(peers.isAlive('a')).toBe(false);
});
