import type { Command } from 'commander';
import { formatBytes } from '../cluster/status.ts';
import { pluralize } from '../support/pluralize.ts';
import { Progress } from '../support/terminal.ts';
import { print } from '../support/with-client.ts';
import { backUp, restore, type TransferOptions } from './backup.ts';
import { storeCommand, withStore } from './store-command.ts';

async function showingProgress<T>(
  verb: string,
  work: (onProgress: TransferOptions['onProgress']) => Promise<T>,
): Promise<T> {
  using progress = new Progress();
  return await work((keys, fraction) =>
    progress.show(
      () => `${verb}: ${pluralize(keys, 'key')}${fraction === undefined ? '' : `, ${Math.floor(100 * fraction)}%`}`,
    ),
  );
}

export const backupCommands = (): Command[] => [
  storeCommand('backup', 'save one consistent snapshot of all keys to a file, while the store is in use', [
    'quorate kv backup /var/backups/kv.backup',
  ])
    .argument('<file>', 'file to write; only its owner can read it')
    .action((file: string, _: unknown, command: Command) =>
      withStore(command, async ({ store }, signal) => {
        const { keys, bytes } = await showingProgress('saved', (onProgress) =>
          backUp(store, file, { signal, onProgress }),
        );
        print(`saved ${pluralize(keys, 'key')} (${formatBytes(bytes)}) in ${file}`);
        return 0;
      }),
    ),
  storeCommand('restore', 'verify a backup and write its keys to an empty store; they get new versionstamps', [
    'quorate kv restore /var/backups/kv.backup',
    'quorate kv restore kv.backup --engine postgres://app@db.example/shop',
  ])
    .argument('<file>', 'a file written by quorate kv backup')
    .option('--overwrite', 'allow a store that has keys; those that are not in the backup stay', false)
    .action((file: string, { overwrite }: { overwrite: boolean }, command: Command) =>
      withStore(command, async ({ store }, signal) => {
        const keys = await showingProgress('restored', (onProgress) =>
          restore(store, file, { signal, onProgress, overwrite }),
        );
        print(`restored ${pluralize(keys, 'key')} from ${file}`);
        return 0;
      }),
    ),
];
