/** `completion`: made from the commands themselves. */
import { Argument, Command } from 'commander';
import { completionScript, SHELLS, type Shell } from './completion-script.ts';
import { print, withExamples } from './with-client.ts';

/** `load` returns `quorate` with all its commands. */
export function completionCommand(load: () => Promise<Command>): Command {
  const examples = [
    'source <(quorate completion bash)    # in ~/.bashrc',
    'source <(quorate completion zsh)     # in ~/.zshrc',
    'quorate completion fish > ~/.config/fish/completions/quorate.fish',
  ];
  return withExamples(new Command('completion'), examples)
    .description('print what a shell needs to complete commands and options')
    .addArgument(new Argument('<shell>').choices(SHELLS))
    .action(async (shell: Shell) => print(completionScript(shell, await load()).trimEnd()));
}
