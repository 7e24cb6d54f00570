import type { Command } from 'commander';
import { LOCAL_ENDPOINTS } from 'quorate/internal/client/local-endpoints';
import { expect, test } from 'vitest';
import { GROUPS } from './main.ts';

test.each(GROUPS)('the group $names loads exactly these commands', async ({ names, load }) => {
  expect((await load()).map((command) => command.name())).toEqual(names);
});
test('command names are unique', () => {
  const names = GROUPS.flatMap((group) => group.names);
  expect(new Set(names).size).toBe(names.length);
});
test('every command that takes --engine also takes --schema, and uses the development cluster by default', async () => {
  const commands = (await Promise.all(GROUPS.map(({ load }) => load()))).flat();
  const optionOf = (command: Command, flag: string) => command.options.find(({ long }) => long === flag);
  const withEngine = commands.flatMap((each) => [each, ...each.commands]).filter((each) => optionOf(each, '--engine'));
  expect(withEngine.length).toBeGreaterThan(15);
  for (const command of withEngine) {
    // A cluster has no schema to migrate.
    if (command.name() !== 'migrate')
      expect(optionOf(command, '--endpoints')?.defaultValue, command.name()).toBe(LOCAL_ENDPOINTS);
    expect(optionOf(command, '--schema'), command.name()).toBeDefined();
  }
});
