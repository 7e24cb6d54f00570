/**
 * Generates shell completion scripts. A script walks the typed words to find the current subcommand, then offers its
 * subcommands and options.
 */
import type { Command } from 'commander';

export const SHELLS = ['bash', 'zsh', 'fish'] as const;
export type Shell = (typeof SHELLS)[number];

interface Offered {
  readonly word: string;
  readonly help: string;
}

/** The completions of one command, identified by a path such as `quorate/member/list`. */
interface CommandCompletions {
  readonly path: string;
  readonly commands: readonly Offered[];
  readonly options: readonly Offered[];
}

function completionsOf(command: Command, path: string): readonly CommandCompletions[] {
  const { commands, options } = command;
  const completions = {
    path,
    commands: commands.map((inner) => ({ word: inner.name(), help: inner.description() })),
    options: options.flatMap(({ long, description, hidden }) =>
      typeof long === 'string' && !hidden ? [{ word: long, help: description }] : [],
    ),
  };
  return [completions, ...commands.flatMap((inner) => completionsOf(inner, `${path}/${inner.name()}`))];
}

export function completionScript(shell: Shell, root: Command): string {
  const all = completionsOf(root, root.name());
  return shell === 'fish' ? fishScript(all) : bashScript(all, shell);
}

const HELP = '--help';
const pathsBelow = (all: readonly CommandCompletions[], separator: string): string =>
  all
    .slice(1)
    .map(({ path }) => path)
    .join(separator);

/** Generates the bash script, which zsh also runs through `bashcompinit`. It falls back to completing file names. */
function bashScript(all: readonly CommandCompletions[], shell: 'bash' | 'zsh'): string {
  const offers = all.map(({ path, commands, options }) => {
    const words = [...commands, ...options].map(({ word }) => word);
    return `    ${path}) offered='${[...words, HELP].join(' ')}' ;;`;
  });
  const lines = [
    ...(shell === 'zsh'
      ? [
          '(( $+functions[compdef] )) || { autoload -U compinit && compinit }',
          'autoload -U bashcompinit && bashcompinit',
        ]
      : []),
    '_quorate() {',
    '  local place=quorate offered= at=1',
    '  while [ "$at" -lt "$COMP_CWORD" ]; do',
    // biome-ignore lint/suspicious/noTemplateCurlyInString: shell syntax
    '    case "$place/${COMP_WORDS[$at]}" in',
    `      ${pathsBelow(all, '|')}) place="$place/\${COMP_WORDS[$at]}" ;;`,
    '    esac',
    '    at=$((at + 1))',
    '  done',
    '  case "$place" in',
    ...offers,
    '  esac',
    // biome-ignore lint/suspicious/noTemplateCurlyInString: shell syntax
    '  COMPREPLY=($(compgen -W "$offered" -- "${COMP_WORDS[$COMP_CWORD]}"))',
    '}',
    'complete -o default -F _quorate quorate',
  ];
  return `${lines.join('\n')}\n`;
}

function fishScript(all: readonly CommandCompletions[]): string {
  const lines = [
    'function __quorate_at',
    '  set -l place quorate',
    '  for word in (commandline -opc)[2..-1]',
    '    switch "$place/$word"',
    `      case ${pathsBelow(all, ' ')}`,
    '        set place "$place/$word"',
    '    end',
    '  end',
    '  test "$place" = "$argv[1]"',
    'end',
  ];
  for (const { path, commands, options } of all) {
    const here = `complete -c quorate -n '__quorate_at ${path}'`;
    for (const { word, help } of commands) lines.push(`${here} -f -a ${word} -d ${quoted(help)}`);
    for (const { word, help } of options) lines.push(`${here} -l ${word.slice(2)} -d ${quoted(help)}`);
  }
  return `${lines.join('\n')}\n`;
}

const quoted = (text: string): string => `'${text.replaceAll('\\', '\\\\').replaceAll("'", "\\'")}'`;
