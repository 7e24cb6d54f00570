/** The entry point of the CLI. Commands live in `commands/` and are loaded on demand. */

import { withoutPasswords } from '@quorate/patterns/base';
import { Command } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { version } from 'quorate/internal/version';
import { printable, writeError } from './commands/support/output.ts';
import { withRemedy } from './commands/support/remedies.ts';

interface Group {
  /** The heading under which these commands appear in the help. */
  readonly heading: string;
  readonly names: readonly string[];
  readonly load: () => Promise<readonly Command[]>;
}

/** All commands, in the order of the help text. Most users need only the first two headings. */
export const GROUPS: readonly Group[] = [
  {
    heading: 'Application features:',
    names: ['queues', 'workflows', 'streams', 'schedules', 'cron', 'outbox', 'sagas', 'idempotency', 'locks'],
    load: async () => (await import('./commands/features/engines.ts')).featureCommands(),
  },
  {
    heading: 'Application features:',
    names: ['actors'],
    load: async () => [(await import('./commands/features/actors.ts')).actorsCommand()],
  },
  {
    heading: 'Operating an application:',
    names: ['dashboard'],
    load: async () => [(await import('./commands/dashboard/dashboard-command.ts')).dashboardCommand()],
  },
  {
    heading: 'Operating an application:',
    names: ['status'],
    load: async () => [(await import('./commands/cluster/status-command.ts')).statusCommand()],
  },
  {
    heading: 'Operating an application:',
    names: ['problems', 'stats', 'migrate'],
    load: async () => (await import('./commands/features/engines.ts')).operatingCommands(),
  },
  {
    heading: 'Cluster nodes:',
    names: ['dev'],
    load: async () => [(await import('./commands/server/dev-command.ts')).devCommand()],
  },
  {
    heading: 'Cluster nodes:',
    names: ['serve'],
    load: async () => [(await import('./commands/server/serve-command.ts')).serveCommand()],
  },
  {
    heading: 'Cluster nodes:',
    names: ['etcd'],
    load: async () => [(await import('./commands/server/etcd-command.ts')).etcdCommand()],
  },
  {
    heading: 'Cluster nodes:',
    names: ['certs'],
    load: async () => [(await import('./commands/server/certs.ts')).certsCommand()],
  },
  {
    heading: 'Cluster nodes:',
    names: ['health'],
    load: async () => [(await import('./commands/cluster/health.ts')).healthCommand()],
  },
  {
    heading: 'Keys, locks and leases of a cluster:',
    names: ['put', 'get', 'del', 'watch', 'lock', 'elect'],
    load: async () => (await import('./commands/keys/keys.ts')).keyCommands(),
  },
  {
    heading: 'Keys, locks and leases of a cluster:',
    names: ['txn'],
    load: async () => [(await import('./commands/keys/txn.ts')).txnCommand()],
  },
  {
    heading: 'Keys, locks and leases of a cluster:',
    names: ['lease'],
    load: async () => [(await import('./commands/keys/leases.ts')).leaseCommand()],
  },
  {
    heading: 'Transactional key-value store:',
    names: ['kv'],
    load: async () => [(await import('./commands/kv/kv-command.ts')).kvCommand()],
  },
  {
    heading: 'Transactional key-value store:',
    names: ['ranges'],
    load: async () => [(await import('./commands/ranges/ranges-command.ts')).rangesCommand()],
  },
  {
    heading: 'Shared data (CRDT stores):',
    names: ['members', 'ring', 'join', 'leave', 'drain'],
    load: async () => (await import('./commands/data/members.ts')).dataMemberCommands(),
  },
  {
    heading: 'Shared data (CRDT stores):',
    names: ['store'],
    load: async () => [(await import('./commands/data/store.ts')).storeCommand()],
  },
  {
    heading: 'Shared data (CRDT stores):',
    names: ['data-key'],
    load: async () => [(await import('./commands/data/data-key.ts')).dataKeyCommand()],
  },
  {
    heading: 'Services:',
    names: ['services'],
    load: async () => [(await import('./commands/services/services-command.ts')).servicesCommand()],
  },
  {
    heading: 'Services:',
    names: ['proxy'],
    load: async () => [(await import('./commands/services/proxy-command.ts')).proxyCommand()],
  },
  {
    heading: 'Services:',
    names: ['cells'],
    load: async () => [(await import('./commands/cells/cells-command.ts')).cellsCommand()],
  },
  {
    heading: 'Cluster administration:',
    names: ['member'],
    load: async () => [(await import('./commands/cluster/members.ts')).memberCommand()],
  },
  {
    heading: 'Cluster administration:',
    names: ['user', 'role', 'auth'],
    load: async () => (await import('./commands/cluster/users.ts')).userCommands(),
  },
  {
    heading: 'Cluster administration:',
    names: ['compact', 'defrag', 'alarm'],
    load: async () => (await import('./commands/cluster/maintenance.ts')).maintenanceCommands(),
  },
  {
    heading: 'Cluster administration:',
    names: ['backup', 'restore'],
    load: async () => (await import('./commands/backup/backup-commands.ts')).backupCommands(),
  },
  {
    heading: 'Cluster administration:',
    names: ['snapshot'],
    load: async () => [(await import('./commands/backup/snapshot.ts')).snapshotCommand()],
  },
  {
    heading: 'Cluster administration:',
    names: ['import', 'export'],
    load: async () => (await import('./commands/backup/transfer.ts')).transferCommands(),
  },
  {
    heading: 'Cluster administration:',
    names: ['recover'],
    load: async () => [(await import('./commands/cluster/recover.ts')).recoverCommand()],
  },
  {
    heading: 'Testing and simulation:',
    names: ['check'],
    load: async () => [(await import('./commands/sim/check-command.ts')).checkCommand()],
  },
  {
    heading: 'Testing and simulation:',
    names: ['lab'],
    load: async () => [(await import('./commands/sim/lab-command.ts')).labCommand()],
  },
  {
    heading: 'Testing and simulation:',
    names: ['sim'],
    load: async () => [(await import('./commands/sim/sim-command.ts')).simCommand()],
  },
  {
    heading: 'Testing and simulation:',
    names: ['bench'],
    load: async () => [(await import('./commands/cluster/bench.ts')).benchCommand()],
  },
  {
    heading: 'Shell:',
    names: ['completion'],
    load: async () => [(await import('./commands/support/completion.ts')).completionCommand(() => program(undefined))],
  },
];

const HELP_FOOTER = `
To select your application's database, pass --engine URL or set QUORATE_ENGINE.
To diagnose a problem, start with quorate status. On a cluster, also run quorate health.`;

/** Builds the root command. Loads only the group that contains `name`, or all groups if the name is unknown. */
async function program(name: string | undefined): Promise<Command> {
  const root = new Command('quorate')
    .description('Inspect and manage queues, workflows and other features, and run Quorate clusters.')
    .version(version)
    .addHelpText('after', HELP_FOOTER)
    .showHelpAfterError('(run quorate --help for usage)')
    .enablePositionalOptions();
  if (name === '--version' || name === '-V') return root;
  const asked = GROUPS.filter(({ names }) => name !== undefined && names.includes(name));
  for (const { heading, load } of asked.length > 0 ? asked : GROUPS) {
    for (const command of await load()) root.addCommand(command.helpGroup(heading));
  }
  return root;
}

/** Loads the list of variables only if one might be misspelt. */
async function checkEnvironment(): Promise<void> {
  if (!Object.keys(process.env).some((name) => /^\W*q/i.test(name))) return;
  (await import('./config/variables.ts')).checkVariables(process.env);
}

function throwInsteadOfExit(command: Command): void {
  command.exitOverride();
  // commander quotes invalid values in its errors, including those from environment variables, so redact passwords.
  command.configureOutput({ outputError: (text, write) => write(printable(withoutPasswords(text))) });
  for (const inner of command.commands) throwInsteadOfExit(inner);
}

/**
 * Handles write errors on standard output and standard error. If the reader has closed the pipe, as `| head` does, the
 * command stops silently as on SIGTERM. Any other error is reported and makes the exit status non-zero.
 */
function endWithoutReader(): void {
  let ending = false;
  let isLost = false;
  process.on('exit', () => {
    if (isLost) process.exitCode ||= 1;
  });
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code !== 'EPIPE') {
        // A node must keep running when the disk for its log is full, but a command whose output was lost has failed.
        if (!isLost && stream === process.stdout)
          writeError(`quorate: cannot write to standard output: ${error.message}\n`);
        isLost = true;
        return;
      }
      if (!ending) process.kill(process.pid, 'SIGTERM');
      ending = true;
    });
  }
}

/** Runs one command and sets the exit status: 0 for success, 1 for failure, 2 for a usage or configuration error. */
export async function main(argv: readonly string[]): Promise<void> {
  endWithoutReader();
  try {
    const root = await program(argv[2]);
    throwInsteadOfExit(root);
    root.hook('preAction', checkEnvironment);
    await root.parseAsync(argv);
  } catch (error) {
    const { code, exitCode } = error as { code?: string; exitCode?: number };
    if (code?.startsWith('commander.')) {
      process.exitCode = exitCode === 0 ? 0 : 2;
      return;
    }
    writeError(`quorate: ${withRemedy(error as Error)}\n`);
    process.exitCode = error instanceof SettingsError ? 2 : 1;
  }
}
