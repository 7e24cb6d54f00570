import { expect, test } from 'vitest';
import { openEngine, parseEngineUrl } from './engine-url.ts';

const usageError = (words: string) => ({ name: 'SettingsError', message: expect.stringContaining(words) });
const open = (text: string, prefix?: string) => openEngine({ url: parseEngineUrl(text), prefix, timeoutMs: 1 });

test('an invalid URL is a usage error that names the flag', () => {
  expect(() => parseEngineUrl('oracle://a')).toThrow(expect.objectContaining(usageError('--engine must be a URL')));
});

test('errors name flags instead of options', async () => {
  await expect(open('etcd://a:1/shop')).rejects.toMatchObject(usageError('pass it as --prefix'));
  await expect(open('mysql://a:1,b:2')).rejects.toMatchObject(usageError('--engine takes one address'));
  await expect(open('sqlite:app.db', 'shop')).rejects.toMatchObject(usageError('--prefix does not apply'));
});
