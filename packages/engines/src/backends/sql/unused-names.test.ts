import { expect, test } from 'vitest';
import { UnusedNames } from './unused-names.ts';

test('cleanups run one at a time, and wrap around at the end of the table', async () => {
  const looks: string[] = [];
  const unused = new UnusedNames(async (after) => void looks.push(after), 20);
  unused.added('z');
  const first = unused.tidy();
  for (const name of ['a', 'b', 'c', 'd']) unused.addedNow(name);
  await first;
  expect(looks).toEqual(['z', '']);
});
