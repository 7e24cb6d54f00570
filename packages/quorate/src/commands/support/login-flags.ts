import { type Command, Option } from 'commander';

/** A password among the flags would be in the list of processes, for everybody to read: there is no such flag. */
export function withLoginOptions(command: Command): Command {
  return command
    .addOption(new Option('--user <name>', 'who you are, where the cluster has users').env('QUORATE_USER'))
    .addOption(
      new Option('--password-file <file>', 'holds the password; else the variable QUORATE_PASSWORD does')
        .env('QUORATE_PASSWORD_FILE')
        .hideHelp(),
    );
}
