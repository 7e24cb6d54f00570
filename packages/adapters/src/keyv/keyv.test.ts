import { expect, test } from 'vitest';
import type { ExpiringValues } from '../expiring-values.ts';
import { KeyvStore } from './keyv.ts';

test('many keys are cleared some at a time: all at once they would time out behind each other', async () => {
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

test('a ttl may be text, as from the environment', async () => {
  const given: unknown[] = [];
  const set = async (...parameters: unknown[]): Promise<void> => void given.push(parameters[2]);
  await new KeyvStore({ set } as unknown as ExpiringValues).set('a', 'b', '5000' as unknown as number);
  expect(given).toEqual([{ ttlMs: 5000 }]);
});

test('the process does other things while many entries are gone through', async () => {
  const keys = async (): Promise<string[]> => Array.from({ length: 600 }, (_, at) => `key ${at}`);
  const events: string[] = [];
  setImmediate(() => events.push('turn'));
  for await (const [key] of new KeyvStore({ keys, get: async () => 1 } as never).iterator()) events.push(key);
  expect(events.slice(0, -1)).toContain('turn');
});

test('two stores differ as JSON, by which NestJS 10 tells its modules apart', () => {
  const [users, orders] = [1, 2].map(() => JSON.stringify(new KeyvStore({} as never)));
  expect(users).not.toBe(orders);
});
