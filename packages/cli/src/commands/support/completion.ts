/** `completion`: prints a completion script generated from the command definitions. */
import { Argument, Command } from 'commander';
import { completionScript, SHELLS, type Shell } from './completion-script.ts';
import { print, withExamples } from './with-client.ts';

/** `load` returns the root command with all its subcommands. */
export function completionCommand(load: () => Promise<Command>): Command {
  const examples = [
    'source <(quorate completion bash)    # in ~/.bashrc',
    'source <(quorate completion zsh)     # in ~/.zshrc',
    'quorate completion fish > ~/.config/fish/completions/quorate.fish',
  ];
  return withExamples(new Command('completion'), examples)
    .description('print a shell completion script')
    .addArgument(new Argument('<shell>').choices(SHELLS))
    .action(async (shell: Shell) => print(completionScript(shell, await load()).trimEnd()));
}
