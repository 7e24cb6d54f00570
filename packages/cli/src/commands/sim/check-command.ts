import { Command, Option } from 'commander';
import { seconds } from '../support/arguments.ts';
import { writeError, writeOutput } from '../support/output.ts';
import { type CheckCommandOptions, MODELS, runCheck } from './check.ts';

export function checkCommand(): Command {
  return new Command('check')
    .description(
      'check recorded histories for linearizability or transaction anomalies; exits with 0 (valid), 1 (invalid) or 2 (unknown or unreadable)',
    )
    .argument('<file...>', 'history files in the format of Jepsen')
    .addOption(
      new Option('--model <model>', 'data model that the histories were recorded against')
        .choices(MODELS)
        .makeOptionMandatory(),
    )
    .addOption(
      new Option('--consistency <level>', 'what list-append requires (default: strict-serializable)').choices([
        'strict-serializable',
        'serializable',
      ]),
    )
    .option(
      '--html <file>',
      'write a visualisation of the first non-linearizable history, or else of the first history',
    )
    .option('--timeout <seconds>', 'time limit for each history', seconds, 60)
    .action(async (files: string[], options: CheckCommandOptions & { timeout: number }) => {
      const { model, consistency, html, timeout } = options;
      process.exitCode = await runCheck(
        files,
        { model, consistency, html, timeoutSeconds: timeout },
        {
          out: (line) => writeOutput(`${line}\n`),
          err: (line) => writeError(`${line}\n`),
        },
      );
    });
}
