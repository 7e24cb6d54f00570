/** The command line. Each command is in `commands/`, and is loaded when it is asked for. */
import { withoutPasswords } from '@quorate/patterns/base';
import { Command } from 'commander';
import { withRemedy } from './commands/support/remedies.ts';
import { SettingsError } from './config/settings-error.ts';
import { version } from './version.ts';

interface Group {
  /** Above them in the help text. */
  readonly heading: string;
  readonly names: readonly string[];
  readonly load: () => Promise<readonly Command[]>;
}

/** In the order of the help text. */
export const GROUPS: readonly Group[] = [
  {
    heading: 'Nodes:',
    names: ['dev'],
    load: async () => [(await import('./commands/server/dev-command.ts')).devCommand()],
  },
  {
    heading: 'Nodes:',
    names: ['serve'],
    load: async () => [(await import('./commands/server/serve-command.ts')).serveCommand()],
  },
  {
    heading: 'Nodes:',
    names: ['etcd'],
    load: async () => [(await import('./commands/server/etcd-command.ts')).etcdCommand()],
  },
  {
    heading: 'Nodes:',
    names: ['certs'],
    load: async () => [(await import('./commands/server/certs.ts')).certsCommand()],
  },
  {
    heading: 'Nodes:',
    names: ['status'],
    load: async () => [(await import('./commands/cluster/status-command.ts')).statusCommand()],
  },
  {
    heading: 'Nodes:',
    names: ['health'],
    load: async () => [(await import('./commands/cluster/health.ts')).healthCommand()],
  },
  {
    heading: 'Data:',
    names: ['put', 'get', 'del', 'watch', 'lock', 'elect'],
    load: async () => (await import('./commands/kv/keys.ts')).keyCommands(),
  },
  { heading: 'Data:', names: ['txn'], load: async () => [(await import('./commands/kv/txn.ts')).txnCommand()] },
  { heading: 'Data:', names: ['lease'], load: async () => [(await import('./commands/kv/leases.ts')).leaseCommand()] },
  {
    heading: 'Shared without a leader:',
    names: ['members', 'ring', 'join', 'leave', 'drain'],
    load: async () => (await import('./commands/data/members.ts')).dataMemberCommands(),
  },
  {
    heading: 'Shared without a leader:',
    names: ['store'],
    load: async () => [(await import('./commands/data/store.ts')).storeCommand()],
  },
  {
    heading: 'Shared without a leader:',
    names: ['data-key'],
    load: async () => [(await import('./commands/data/data-key.ts')).dataKeyCommand()],
  },
  {
    heading: 'Shared on your own database:',
    names: ['locks', 'jobs', 'outbox', 'sagas'],
    load: async () => (await import('./commands/engines/engines.ts')).engineCommands(),
  },
  {
    heading: 'Upkeep:',
    names: ['member'],
    load: async () => [(await import('./commands/cluster/members.ts')).memberCommand()],
  },
  {
    heading: 'Upkeep:',
    names: ['user', 'role', 'auth'],
    load: async () => (await import('./commands/cluster/users.ts')).userCommands(),
  },
  {
    heading: 'Upkeep:',
    names: ['compact', 'defrag', 'alarm'],
    load: async () => (await import('./commands/cluster/maintenance.ts')).maintenanceCommands(),
  },
  {
    heading: 'Upkeep:',
    names: ['snapshot'],
    load: async () => [(await import('./commands/backup/snapshot.ts')).snapshotCommand()],
  },
  {
    heading: 'Upkeep:',
    names: ['import', 'export'],
    load: async () => (await import('./commands/backup/transfer.ts')).transferCommands(),
  },
  {
    heading: 'Upkeep:',
    names: ['recover'],
    load: async () => [(await import('./commands/cluster/recover.ts')).recoverCommand()],
  },
  {
    heading: 'Tests:',
    names: ['check'],
    load: async () => [(await import('./commands/sim/check-command.ts')).checkCommand()],
  },
  {
    heading: 'Tests:',
    names: ['lab'],
    load: async () => [(await import('./commands/sim/lab-command.ts')).labCommand()],
  },
  {
    heading: 'Tests:',
    names: ['sim'],
    load: async () => [(await import('./commands/sim/sim-command.ts')).simCommand()],
  },
  {
    heading: 'Tests:',
    names: ['bench'],
    load: async () => [(await import('./commands/cluster/bench.ts')).benchCommand()],
  },
  {
    heading: 'Your shell:',
    names: ['completion'],
    load: async () => [(await import('./commands/support/completion.ts')).completionCommand(() => program(undefined))],
  },
];

/** What can be typed: the commands of the group that `name` is in, or all of them when that is none. */
async function program(name: string | undefined): Promise<Command> {
  const root = new Command('quorate')
    .description('Starts clusters, on this machine or for real, and talks to them.')
    .version(version)
    .addHelpText('after', '\nWhen something is wrong, begin with: quorate status; quorate health')
    .showHelpAfterError('(quorate --help shows what there is)')
    .enablePositionalOptions();
  if (name === '--version' || name === '-V') return root;
  const asked = GROUPS.filter(({ names }) => name !== undefined && names.includes(name));
  for (const { heading, load } of asked.length > 0 ? asked : GROUPS) {
    for (const command of await load()) root.addCommand(command.helpGroup(heading));
  }
  return root;
}

function throwInsteadOfExit(command: Command): void {
  command.exitOverride();
  // What cannot be read is repeated, also when it comes from a variable.
  command.configureOutput({ outputError: (text, write) => write(withoutPasswords(text)) });
  for (const inner of command.commands) throwInsteadOfExit(inner);
}

/** What is printed may get lost: that is said, and changes the exit status. When nobody reads any more what a command prints (`| head`), it ends in order and without a word, as if told to. */
function endWithoutReader(): void {
  let ending = false;
  let isLost = false;
  process.on('exit', () => {
    if (isLost) process.exitCode ||= 1;
  });
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code !== 'EPIPE') {
        // A full disk under a node's log is no reason for the node to stop; who was only to print has failed.
        if (!isLost && stream === process.stdout) process.stderr.write(`quorate: cannot print: ${error.message}\n`);
        isLost = true;
        return;
      }
      if (!ending) process.kill(process.pid, 'SIGTERM');
      ending = true;
    });
  }
}

/** Runs one command line; sets the process's exit status: 0 done, 1 failed, 2 could not be understood or set up. */
export async function main(argv: readonly string[]): Promise<void> {
  endWithoutReader();
  try {
    const root = await program(argv[2]);
    throwInsteadOfExit(root);
    await root.parseAsync(argv);
  } catch (error) {
    const { code, exitCode } = error as { code?: string; exitCode?: number };
    if (code?.startsWith('commander.')) {
      process.exitCode = exitCode === 0 ? 0 : 2;
      return;
    }
    process.stderr.write(`quorate: ${withRemedy(error as Error)}\n`);
    process.exitCode = error instanceof SettingsError ? 2 : 1;
  }
}
