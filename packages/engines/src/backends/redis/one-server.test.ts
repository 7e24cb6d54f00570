import { expect, test } from 'vitest';
import { redis } from './index.ts';

function prepared(serverOf: (key: string) => string): Promise<void> {
  const call = async (_command: string, _script: unknown, _count: unknown, key: unknown): Promise<string> =>
    String(key).includes(':lease:') ? serverOf(String(key)) : 'maxmemory:0';
  return redis({ call }).prepare();
}

test('a proxy that spreads the keys of one hash tag is refused', async () => {
  await expect(prepared((key) => (/\d$/.test(key) ? 'a' : 'b'))).rejects.toThrow('hash_tag');
});

test('a failover during the check is not mistaken for such a proxy', async () => {
  let asked = 0;
  await expect(prepared(() => (asked++ < 5 ? 'a' : 'b'))).resolves.toBeUndefined();
});
