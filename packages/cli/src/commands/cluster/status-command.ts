import { hostsOf, userOf } from '@quorate/engines/internal';
import { Command, Option } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { runDatabaseStatus } from '../features/database-status.ts';
import { type ConnectionFlags, engineOption, withSchemaOptions } from '../features/engine-flags.ts';
import { engineUrlOf } from '../features/engine-or-cluster.ts';
import { addresses, seconds } from '../support/arguments.ts';
import { withTlsOptions } from '../support/tls-flags.ts';
import { withExamples } from '../support/with-client.ts';
import { runStatus, type StatusOptions } from './status.ts';

const DEFAULT_HTTP = '127.0.0.1:7411,127.0.0.1:7421,127.0.0.1:7431';
const DEFAULT_NATIVE_PORT = 7410;
const NODE_TIMEOUT_SECONDS = 2;
const DATABASE_TIMEOUT_SECONDS = 5;

interface StatusFlags extends Omit<ConnectionFlags, 'timeout'> {
  readonly engine?: string;
  readonly endpoints: string;
  readonly native?: string;
  readonly json: boolean;
  readonly timeout?: number;
}

type Nodes = Pick<StatusOptions, 'endpoints' | 'native' | 'login'>;

/** Flags take precedence over the environment, in which `QUORATE_ENDPOINTS` precedes `QUORATE_ENGINE`. */
export function statusTargetOf(command: Command): Nodes | URL {
  const { engine, endpoints, native } = command.opts<StatusFlags>();
  const isFlag = (name: string): boolean => command.getOptionValueSource(name) === 'cli';
  const split = (list: string): string[] => list.split(',').filter((endpoint) => endpoint !== '');
  if (isFlag('engine') && isFlag('native')) throw new SettingsError('pass either --engine or --native, not both');
  if (!isFlag('engine')) {
    if (native !== undefined && !isFlag('endpoints')) return { endpoints: split(native), native: true };
    if (engine === undefined || isFlag('endpoints')) return { endpoints: split(endpoints), native: false };
  }
  const url = engineUrlOf(command);
  if (url.protocol !== 'quorate:') return url;
  const { username: user, password } = userOf(url);
  return {
    endpoints: hostsOf(url, DEFAULT_NATIVE_PORT),
    native: true,
    ...(user && password ? { login: { user, password } } : {}),
  };
}

async function status(flags: StatusFlags, command: Command): Promise<void> {
  const target = statusTargetOf(command);
  if (target instanceof URL)
    return runDatabaseStatus(target, { ...flags, timeout: flags.timeout ?? DATABASE_TIMEOUT_SECONDS });
  if (flags.prefix !== undefined)
    throw new SettingsError('--schema and --prefix apply only to a database: pass its URL with --engine');
  const timeoutMs = Math.ceil((flags.timeout ?? NODE_TIMEOUT_SECONDS) * 1000);
  process.exitCode = await runStatus({ ...target, json: flags.json, tls: flags, timeoutMs });
}

export function statusCommand(): Command {
  const command = new Command('status')
    .description("show an application's instances and problems, or the role and replication lag of each cluster node")
    .addOption(engineOption());
  withTlsOptions(withSchemaOptions(command))
    .option('--endpoints <list>', 'HTTP addresses of the nodes: host:port,…', addresses, DEFAULT_HTTP)
    .addOption(
      new Option('--native <list>', 'use native protocol addresses instead, as other commands do; omits the PID')
        .env('QUORATE_ENDPOINTS')
        .argParser(addresses),
    )
    .option('--json', 'print the result as JSON', false)
    .option(
      '--timeout <seconds>',
      `timeout for each node (default: ${NODE_TIMEOUT_SECONDS}), or for a database (default: ${DATABASE_TIMEOUT_SECONDS})`,
      seconds,
    )
    .addHelpText(
      'after',
      `
QUORATE_ENGINE applies if no endpoints are given. A quorate:// URL shows the nodes of that cluster.
The exit status is 1 if a server does not respond, a cluster has no leader, or a problem has the severity error.`,
    );
  return withExamples(command, [
    'quorate status --engine postgres://app@db.example/shop',
    'quorate status --endpoints n1.example:7411,n2.example:7411,n3.example:7411',
  ]).action(status);
}
