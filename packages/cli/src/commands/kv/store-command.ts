/** What the subcommands of `quorate kv` share: their flags and their connection. */

import type { Kv } from '@quorate/cluster/kv';
import { Command, Option } from 'commander';
import type { ClientTlsFlags } from 'quorate/internal/config/tls-settings';
import { engineUrlOf, withClusterOptions } from '../features/engine-or-cluster.ts';
import { namingFlags } from '../features/engine-tls.ts';
import { openEngine, withoutSecrets } from '../features/engine-url.ts';
import { writeError } from '../support/output.ts';
import { withTlsOptions } from '../support/tls-flags.ts';
import { timeoutOption, withExamples } from '../support/with-client.ts';

interface StoreFlags extends ClientTlsFlags {
  readonly schema?: string;
  readonly timeout: number;
}

const INTERRUPTED = 130;
const CLOSING_MS = 1000;

export function storeCommand(name: string, description: string, examples: readonly string[] = []): Command {
  const command = withExamples(new Command(name), examples)
    .description(description)
    .addOption(
      new Option('--engine <url>', 'URL of a PostgreSQL or SQLite database to use instead of the cluster').env(
        'QUORATE_ENGINE',
      ),
    )
    .option('--schema <name>', 'the PostgreSQL schema that the application uses, if it sets one')
    .addOption(timeoutOption());
  return withTlsOptions(withClusterOptions(command));
}

/** Connects, runs `work` and sets the exit status to its result. The signal aborts on SIGINT or SIGTERM. */
export async function withStore(
  command: Command,
  work: (kv: Kv, signal: AbortSignal) => Promise<number | undefined>,
): Promise<void> {
  const flags = command.opts<StoreFlags>();
  const url = engineUrlOf(command);
  const interrupted = new AbortController();
  const interrupt = (): void => interrupted.abort();
  let engine: Awaited<ReturnType<typeof openEngine>> | undefined;
  try {
    const isLongRunning = command.name() === 'watch';
    engine = await openEngine({
      url,
      prefix: flags.schema,
      timeoutMs: flags.timeout * 1000,
      tlsFlags: flags,
      isLongRunning,
    });
    // A restore usually goes into a new database, where no application has created the tables yet.
    if (command.name() === 'restore') await engine.shared.prepare();
    process.once('SIGINT', interrupt).on('SIGTERM', interrupt);
    process.exitCode = (await work(engine.shared.kv(), interrupted.signal)) ?? 0;
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    error.message = namingFlags(withoutSecrets(error.message, url));
    if ((error as { outcome?: string }).outcome === 'unknown' && error.name === 'KvError')
      error.message += '; the change may or may not have been applied';
    if (!interrupted.signal.aborted) throw error;
    writeError(`quorate: interrupted: ${error.message}\n`);
    process.exitCode = INTERRUPTED;
  } finally {
    process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
    void Promise.allSettled([engine?.close()]);
    // A client may wait forever to disconnect from an unresponsive server. Force the exit once all output is flushed.
    setInterval(() => process.stdout.writableLength === 0 && process.exit(), CLOSING_MS).unref();
  }
}
