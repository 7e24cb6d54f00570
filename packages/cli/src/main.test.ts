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
test('the help starts with the commands for applications, and has each heading once', () => {
  const byHeading = Map.groupBy(GROUPS, ({ heading }) => heading);
  expect([...byHeading.values()].flat()).toEqual(GROUPS);
  const [features, operating] = byHeading.values().map((groups) => groups.flatMap(({ names }) => names));
  expect(features?.slice(0, 3)).toEqual(['queues', 'workflows', 'streams']);
  expect(operating).toEqual(['dashboard', 'status', 'problems', 'stats', 'migrate']);
});
test('the help of quorate cron calls its jobs cron jobs', async () => {
  const commands = await GROUPS.find(({ names }) => names.includes('cron'))!.load();
  let help = '';
  commands
    .find((command) => command.name() === 'cron')!
    .configureOutput({ writeOut: (text) => (help += text) })
    .outputHelp();
  expect(help).toContain('cron job');
  expect(help).not.toMatch(/(?<!cron\s+)\bjobs?\b/);
});
test('every command that takes --engine also takes --schema, and uses the development cluster by default', async () => {
  const commands = (await Promise.all(GROUPS.map(({ load }) => load()))).flat();
  const optionOf = (command: Command, flag: string) => command.options.find(({ long }) => long === flag);
  const withEngine = commands.flatMap((each) => [each, ...each.commands]).filter((each) => optionOf(each, '--engine'));
  expect(withEngine.length).toBeGreaterThan(15);
  for (const command of withEngine) {
    // A cluster has no schema to migrate, and `quorate status` uses its HTTP ports.
    if (command.name() !== 'migrate' && command !== commands.find((each) => each.name() === 'status'))
      expect(optionOf(command, '--endpoints')?.defaultValue, command.name()).toBe(LOCAL_ENDPOINTS);
    expect(optionOf(command, '--schema'), command.name()).toBeDefined();
  }
});
