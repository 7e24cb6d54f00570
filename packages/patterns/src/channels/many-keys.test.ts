import { expect, test } from 'vitest';
import { deleteMany, getMany, scan, setMany } from './many-keys.ts';

const KEYS = Array.from({ length: 1000 }, (_, i) => `key ${i}`);

test('getMany returns values in key order, with bounded concurrency', async () => {
  let [underWay, most] = [0, 0];
  const get = async (key: string): Promise<string> => {
    most = Math.max(most, ++underWay);
    await undefined;
    underWay -= 1;
    return key.toUpperCase();
  };
  expect(await getMany(new Set(KEYS), get)).toEqual(KEYS.map((key) => key.toUpperCase()));
  expect(most).toBe(256);
});

test('scan skips keys that are deleted before they are read', async () => {
  const values = new Map(KEYS.map((key) => [key, 1]));
  const found: string[] = [];
  for await (const [key] of scan(
    async () => KEYS,
    async (key) => values.get(key),
  )) {
    found.push(key);
    values.delete('key 999');
  }
  expect(found).toEqual(KEYS.slice(0, -1));
});

test('nothing is written if a value is invalid or the keys are a single string', async () => {
  const written: string[] = [];
  const write = async (key: string): Promise<unknown> => written.push(key);
  const entries = Object.entries({ ann: 1, ben: Number.NaN });
  await expect(setMany(entries, write)).rejects.toThrow('the value of "ben" must be representable as JSON, not NaN');
  await expect(deleteMany('ann', write)).rejects.toThrow('keys must be a list, such as ["ann"], not a single string');
  await expect(setMany(['ab'] as never, write)).rejects.toThrow('each entry must be [key, value], not "ab"');
  expect(written).toEqual([]);
});

test.each([
  ['none', () => true, 'not-applied'],
  ['one before it', (key: string) => key === 'key 300', 'unknown'],
  ['one behind it', (key: string) => key === 'key 0', 'unknown'],
])('when a key is refused and %s was written, the outcome says so', async (_, isRefused, outcome) => {
  const asked: string[] = [];
  const remove = async (key: string): Promise<void> => {
    asked.push(key);
    if (isRefused(key)) throw Object.assign(new Error('away'), { code: 'unavailable', outcome: 'not-applied' });
  };
  await expect(deleteMany(KEYS, remove)).rejects.toMatchObject({ code: 'unavailable', outcome });
  expect(asked).not.toContain('key 999');
});
