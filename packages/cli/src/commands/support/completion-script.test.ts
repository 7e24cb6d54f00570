import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { Command } from 'commander';
import { describe, expect, test } from 'vitest';
import { completionScript } from './completion-script.ts';

const root = new Command('quorate').option('--version', 'its version');
const member = new Command('member').description("the cluster's");
member.addCommand(new Command('list').description('all').option('--json', 'machine-readable'));
root.addCommand(member).addCommand(new Command('list').option('--other'));

describe.skipIf(!existsSync('/bin/bash'))('bash', () => {
  test.each([
    [['m'], ['member']],
    [
      ['member', ''],
      ['list', '--help'],
    ],
    [
      ['member', 'list', '--'],
      ['--json', '--help'],
    ],
    [['--endpoints', 'a:1', 'list', '--o'], ['--other']],
    [['member', 'list', 'x'], []],
  ])('completes %j', (typed, offered) => {
    // biome-ignore lint/suspicious/noTemplateCurlyInString: shell syntax
    const last = 'COMP_WORDS=(quorate "$@"); COMP_CWORD=$#; _quorate; echo "${COMPREPLY[*]}"';
    const script = `${completionScript('bash', root)}\n${last}`;
    const output = execFileSync('/bin/bash', ['-c', script, 'bash', ...typed], { encoding: 'utf8' });
    expect(output.trim()).toBe(offered.join(' '));
  });
});
test('the fish script includes descriptions', () => {
  const script = completionScript('fish', root);
  expect(script).toContain("complete -c quorate -n '__quorate_at quorate' -f -a member -d 'the cluster\\'s'\n");
  expect(script).toContain("complete -c quorate -n '__quorate_at quorate/member/list' -l json -d 'machine-readable'\n");
});
test('the zsh script wraps the bash script', () => {
  expect(completionScript('zsh', root).endsWith(completionScript('bash', root))).toBe(true);
});
