import { Command, Option } from 'commander';
import { seconds } from '../support/arguments.ts';
import { runCheck } from './check.ts';

export function checkCommand(): Command {
  return new Command('check')
    .description(
      'check recorded histories for linearizability; exits with 0 (yes), 1 (no) or 2 (unknown or unreadable)',
    )
    .argument('<file...>', 'history files in the format of Jepsen')
    .addOption(
      new Option('--model <model>', 'data model that the histories were recorded against')
        .choices(['register', 'kv'])
        .makeOptionMandatory(),
    )
    .option(
      '--html <file>',
      'write a visualisation of the first non-linearizable history, or else of the first history',
    )
    .option('--timeout <seconds>', 'time limit for each history', seconds, 60)
    .action(async (files: string[], options: { model: string; html?: string; timeout: number }) => {
      const { model, html, timeout } = options;
      process.exitCode = await runCheck(
        files,
        { model, html, timeoutSeconds: timeout },
        {
          out: (line) => process.stdout.write(`${line}\n`),
          err: (line) => process.stderr.write(`${line}\n`),
        },
      );
    });
}
