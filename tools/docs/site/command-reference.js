/** Generates the CLI reference from the commands' own help text. */
import { GROUPS } from '../../../packages/cli/src/main.ts';

/** @import { Command } from 'commander' */

/** Returns Markdown with one section per group of commands. */
export async function commandReference() {
  /** @type {string[]} */
  const parts = [];
  for (const [index, { heading, load }] of GROUPS.entries()) {
    if (heading !== GROUPS[index - 1]?.heading) parts.push(`## ${heading.replace(/:$/, '')}`);
    for (const command of await load()) parts.push(...sectionsOf(command, 'quorate'));
  }
  return `${parts.join('\n\n')}\n`;
}

/**
 * @param {Command} command
 * @param {string} parent The words that precede the command's name.
 * @returns {string[]}
 */
function sectionsOf(command, parent) {
  const name = `${parent} ${command.name()}`;
  /** @type {string[]} */
  const help = [];
  command.configureOutput({ writeOut: (text) => help.push(text), getOutHelpWidth: () => 100 }).outputHelp();
  return [
    `### ${name}`,
    `\`\`\`text\n${help
      .join('')
      .replace(/^Usage: /, 'Usage: quorate ')
      .trim()}\n\`\`\``,
    ...command.commands.flatMap((subcommand) => sectionsOf(subcommand, name)),
  ];
}
