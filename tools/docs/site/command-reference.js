/** Generates the CLI reference from the commands' own help text. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/** @import { Command } from 'commander' */

/**
 * Returns Markdown with one section per group of commands.
 *
 * @param {string} root A built checkout.
 */
export async function commandReference(root) {
  /** @type {typeof import('../../../packages/cli/src/main.ts')} */
  const { GROUPS } = await import(pathToFileURL(join(root, 'packages/cli/dist/main.js')).href);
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
