/** `store accept-loss`: lets the stores continue without data that cannot be recovered. */
import type { AcceptedLoss } from '@quorate/cluster/store';
import type { Command } from 'commander';
import { pluralize } from '../support/pluralize.ts';
import { type DataFlags, dataCommand, show, withData } from './with-data.ts';

export function lossText({ addresses, partitions, wasIncomplete }: AcceptedLoss, isDryRun: boolean): string {
  const verb = isDryRun ? 'would give up' : 'gave up';
  const lines = [
    ...(partitions > 0 ? [`${verb} the data of ${addresses.join(', ')} in ${pluralize(partitions, 'partition')}`] : []),
    ...(wasIncomplete ? [`${verb} the fully replicated data that this process lacks`] : []),
  ];
  return lines.join('\n') || 'no data is unavailable, as far as this process can tell';
}

export function acceptLossCommand(): Command {
  return dataCommand('accept-loss', 'give up unavailable data, so that its keys can be read and written again', [
    'quorate store accept-loss --dry-run   # show whose data is missing',
    'quorate store accept-loss',
  ])
    .option('--dry-run', 'print what would be given up, without doing it', false)
    .action(async (flags: DataFlags & { dryRun: boolean }) => {
      const loss = await withData(flags, (client) => client.ask({ ask: 'acceptLoss', isDryRun: flags.dryRun }));
      show(flags, loss, (shown) => lossText(shown, flags.dryRun));
    });
}
