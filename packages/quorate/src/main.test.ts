import { expect, test } from 'vitest';
import { GROUPS } from './main.ts';

test.each(GROUPS)('the group $names loads exactly these commands', async ({ names, load }) => {
  expect((await load()).map((command) => command.name())).toEqual(names);
});
test('command names are unique', () => {
  const names = GROUPS.flatMap((group) => group.names);
  expect(new Set(names).size).toBe(names.length);
});
