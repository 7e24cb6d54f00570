/** The flags that select an application's backend, and the handling of its connection that all commands share. */
import { type Command, Option } from 'commander';
import type { ClientTlsFlags } from 'quorate/internal/config/tls-settings';
import { withClusterOptions } from './engine-or-cluster.ts';
import { namingFlags } from './engine-tls.ts';
import { withoutSecrets } from './engine-url.ts';

export interface ConnectionFlags extends ClientTlsFlags {
  readonly prefix?: string;
  readonly timeout: number;
}

const CLOSING_MS = 1000;

const ANY_DATABASE =
  'URL of the database, instead of a cluster; the scheme is sqlite, postgres, redis, valkey, mysql, etcd, consul, zookeeper or quorate';

export const engineOption = (help: string = ANY_DATABASE): Option =>
  new Option('--engine <url>', help).env('QUORATE_ENGINE');

/** Adds the flags that name a database or a cluster. */
export function withEngineOptions(command: Command, engineHelp?: string): Command {
  return withSchemaOptions(withClusterOptions(command.addOption(engineOption(engineHelp))));
}

/** `--schema` arrives as `prefix`. */
export function withSchemaOptions(command: Command): Command {
  return command
    .option('--prefix <text>', 'the schema, database or key prefix that the application uses, if it sets one')
    .addOption(new Option('--schema <name>', 'the same as --prefix').conflicts('prefix'))
    .hook('preAction', () => {
      const { schema } = command.opts<{ schema?: string }>();
      if (schema !== undefined) command.setOptionValue('prefix', schema);
    });
}

/** Removes the URL's secrets from an error's message, and names flags instead of options. */
export function forDisplay(error: unknown, url: URL): unknown {
  if (error instanceof Error) error.message = withoutSecrets(error.message, url);
  if (error instanceof Error && error.name === 'EngineError') error.message = namingFlags(error.message);
  return error;
}

/** A client may wait forever to disconnect from an unresponsive server. Forces the exit once all output is flushed. */
export function exitSoon(): void {
  setInterval(() => process.stdout.writableLength === 0 && process.exit(), CLOSING_MS).unref();
}
