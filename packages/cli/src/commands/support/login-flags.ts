import { type Command, Option } from 'commander';

/**
 * Adds `--user` and `--password-file`. There is no password flag, because any user could read it in the process list.
 */
export function withLoginOptions(command: Command): Command {
  return command
    .addOption(
      new Option(
        '--user <name>',
        'user name, if authentication is enabled; the password is read from QUORATE_PASSWORD or --password-file',
      ).env('QUORATE_USER'),
    )
    .addOption(
      new Option('--password-file <file>', 'file that contains the password, instead of QUORATE_PASSWORD')
        .env('QUORATE_PASSWORD_FILE')
        .hideHelp(),
    );
}
