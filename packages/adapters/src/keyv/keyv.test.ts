import { expect, test } from 'vitest';
import type { ExpiringValues } from '../expiring-values.ts';
import { KeyvStore } from './keyv.ts';

test('clear deletes keys in batches, so that queued deletes do not time out', async () => {
  const keys = new Set(Array.from({ length: 5000 }, (_, at) => String(at)));
  let [underWay, most] = [0, 0];
  const remove = async (key: string): Promise<boolean> => {
    most = Math.max(most, ++underWay);
    await Promise.resolve();
    underWay -= 1;
    return keys.delete(key);
  };
  await new KeyvStore({ keys: async () => [...keys], delete: remove } as unknown as ExpiringValues).clear();
  expect([keys.size, most]).toEqual([0, 256]);
});

test('accepts a TTL given as a string, as from an environment variable', async () => {
  const given: unknown[] = [];
  const set = async (...parameters: unknown[]): Promise<void> => void given.push(parameters[2]);
  await new KeyvStore({ set } as unknown as ExpiringValues).set('a', 'b', '5000' as unknown as number);
  expect(given).toEqual([{ ttlMs: 5000 }]);
});

test('the iterator yields to the event loop on a large store', async () => {
  const keys = async (): Promise<string[]> => Array.from({ length: 600 }, (_, at) => `key ${at}`);
  const events: string[] = [];
  setImmediate(() => events.push('turn'));
  for await (const [key] of new KeyvStore({ keys, get: async () => 1 } as never).iterator()) events.push(key);
  expect(events.slice(0, -1)).toContain('turn');
});

test('two stores serialise to different JSON, which NestJS 10 uses to distinguish modules', () => {
  const [users, orders] = [1, 2].map(() => JSON.stringify(new KeyvStore({} as never)));
  expect(users).not.toBe(orders);
});
