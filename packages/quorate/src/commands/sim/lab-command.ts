import { formatLink, readLink } from '@quorate/lab';
import { Command, InvalidArgumentError } from 'commander';
import { wholeNumber } from '../support/arguments.ts';
import { startLabServer } from './lab-server.ts';

export function labCommand(): Command {
  return new Command('lab')
    .description('open a page with a simulated cluster: break it, wind it back, share it as a link')
    .argument('[run]', 'the part of a link behind its #, as "quorate sim core" prints it', run)
    .option('--port <port>', 'where this machine serves the page (default: any that is free)', wholeNumber(1, 65_535))
    .action(async (hash: string | undefined, { port = 0 }: { port?: number }) => {
      await using server = await startLabServer(port);
      process.stdout.write(`${server.url}${hash === undefined ? '' : `#${hash}`}\nCtrl-C stops it.\n`);
      await interrupted();
    });
}

/** A run as it stands in a link; a whole link will do. */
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
