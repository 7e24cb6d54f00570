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
