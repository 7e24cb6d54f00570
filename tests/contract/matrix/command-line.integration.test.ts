/** The column `arguments` for the command line. A call that is accepted fails later, because its URL is invalid. */
import { expect, test } from 'vitest';
import { actionsOf, commands } from './entry-points.fixture.ts';

/** The flags that every action of their command uses. */
const COMMON = /^--(engine|endpoints|user|password-file|prefix|schema|json|timeout|tls.*|group)$/;
const COMMON_OF: Readonly<Record<string, readonly string[]>> = { stats: ['--since', '--until'] };
const VALUES: Readonly<Record<string, string>> = {
  '--since': '1h',
  '--until': '1h',
  '--interval': '1h',
  '--finished-since': '1h',
  '--finished-until': '1h',
};

function failureOf(name: string, ...args: string[]): Promise<string> {
  const command = commands().find((each) => each.name() === name)!;
  return command
    .exitOverride()
    .configureOutput({ writeErr() {} })
    .parseAsync([...args, '--engine', 'not a URL'], { from: 'user' })
    .then(() => 'accepted', String);
}

for (const command of commands()) {
  const [name, actions] = [command.name(), actionsOf(command)];

  test(`quorate ${name} refuses an unknown flag and a surplus argument`, async () => {
    for (const args of [['x'], ...actions]) {
      expect(await failureOf(name, ...args, '--no-such-flag'), args[0]).toContain('unknown option');
      expect(await failureOf(name, ...args, 'surplus'), args[0]).toMatch(/usage: quorate|too many arguments/);
    }
  });

  const flags = command.options.filter(({ long }) => !COMMON.test(long!) && !COMMON_OF[name]?.includes(long!));
  if (actions.length === 0 || flags.length === 0) continue;
  test(`each flag of quorate ${name} is refused by the actions that would ignore it`, async () => {
    for (const { long, required, argChoices } of flags) {
      const flag = [long!, ...(required ? [argChoices?.[0] ?? VALUES[long!] ?? '1'] : [])];
      const failures = await Promise.all(actions.map((args) => failureOf(name, ...args, ...flag)));
      expect(failures.join('\n'), long).toMatch(/applies only to|usage: quorate/);
    }
  });
}

test('a flag in the wrong place is refused with every form that takes it', async () => {
  expect(await failureOf('queues', 'delete', 'q', '--all', '--key', 'k')).toMatch(
    /--key applies only to quorate queues <name>, .* redrive .* cancel .* add /,
  );
});
