import { formatLink, readLink } from '@quorate/lab';
import { Command, InvalidArgumentError } from 'commander';
import { wholeNumber } from '../support/arguments.ts';
import { startLabServer } from './lab-server.ts';

export function labCommand(): Command {
  return new Command('lab')
    .description('serve the lab, a simulated cluster in the browser where you inject faults and replay them')
    .argument('[run]', 'a run to open: a lab link or its part after #, as printed by quorate sim core', run)
    .option('--port <port>', 'local port to listen on (default: any free port)', wholeNumber(1, 65_535))
    .action(async (hash: string | undefined, { port = 0 }: { port?: number }) => {
      await using server = await startLabServer(port);
      process.stdout.write(`${server.url}${hash === undefined ? '' : `#${hash}`}\nPress Ctrl-C to stop.\n`);
      await interrupted();
    });
}

/** Parses a run from a lab link, or from just its fragment. */
function run(text: string): string {
  try {
    return formatLink(readLink(text.slice(text.indexOf('#') + 1)));
  } catch (error) {
    throw new InvalidArgumentError((error as Error).message);
  }
}

function interrupted(): Promise<void> {
  return new Promise((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => resolve());
  });
}
