import { expect, test, vi } from 'vitest';
import { withDescriptor } from './descriptor-shortage.ts';

test.each([
  ['EMFILE', 7],
  ['ENFILE', 7],
  ['EACCES', 'EACCES'],
])('an open that fails once with %s results in %s', async (code, expected) => {
  const open = vi.fn(async () => 7).mockRejectedValueOnce(Object.assign(new Error(code), { code }));
  expect(await withDescriptor(open).catch(({ message }) => message)).toBe(expected);
});
