import { expect, test } from 'vitest';
import { UnusedNames } from './unused-names.ts';

test('names are looked at by one statement at a time, and from the beginning when none is behind the new one', async () => {
  const looks: string[] = [];
  const unused = new UnusedNames(async (after) => void looks.push(after), 20);
  unused.added('z');
  const first = unused.tidy();
  for (const name of ['a', 'b', 'c', 'd']) unused.addedNow(name);
  await first;
  expect(looks).toEqual(['z', '']);
});
