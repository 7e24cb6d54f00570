/** The flags that all `cells` commands share, the application's configuration module, and the connection. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { type CellControl, type CellControlOptions, cellControl } from '@quorate/services/cells';
import { Command, Option } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import type { ClientTlsFlags } from 'quorate/internal/config/tls-settings';
import { withEngineOptions } from '../features/engine-flags.ts';
import { engineUrlOf } from '../features/engine-or-cluster.ts';
import { openEngine, withoutSecrets } from '../features/engine-url.ts';
import { withTlsOptions } from '../support/tls-flags.ts';

export interface CellFlags extends ClientTlsFlags {
  readonly config?: string;
  readonly name?: string;
  readonly prefix?: string;
  readonly json: boolean;
}

const TIMEOUT_MS = 5000;
const EXIT_MS = 100;

export function cellsSubcommand(name: string, description: string): Command {
  const config = 'module whose default export has the stores and hooks, as for cellControl()';
  const engine = 'URL of the database that has the cell table, instead of a cluster';
  const command = new Command(name)
    .description(description)
    .addOption(new Option('--config <file>', config).env('QUORATE_CELLS_CONFIG'))
    .option('--name <name>', 'the set of cells, if the backend has several (default: default)')
    .option('--json', 'print one JSON object per line', false);
  return withTlsOptions(withEngineOptions(command, engine), 'for the control plane; ');
}

export async function withControl(
  command: Command,
  config: 'required' | 'optional',
  work: (control: CellControl) => Promise<void>,
): Promise<void> {
  const flags = command.opts<CellFlags>();
  if (flags.config === undefined && config === 'required')
    throw new SettingsError(`${command.name()} needs --config with the module that exports your stores and hooks`);
  const url = engineUrlOf(command);
  try {
    const options = flags.config === undefined ? {} : await loadConfig(flags.config);
    const { prefix, name = options.name } = flags;
    const engine = await openEngine({ url, prefix, timeoutMs: TIMEOUT_MS, tlsFlags: flags, isLongRunning: true });
    try {
      await work(cellControl(engine.shared, { ...options, name }));
    } finally {
      await engine.shared.close();
      void Promise.allSettled([engine.close()]);
    }
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    error.message = withoutSecrets(error.message, url);
    throw (error as { code?: string }).code === 'invalid-argument' ? new SettingsError(error.message) : error;
  } finally {
    // The module's connection pools would keep the process alive.
    setInterval(() => process.stdout.writableLength === 0 && process.exit(), EXIT_MS).unref();
  }
}

async function loadConfig(file: string): Promise<CellControlOptions<unknown>> {
  if (!existsSync(file)) throw new SettingsError(`--config: there is no file ${file}`);
  const module = await import(pathToFileURL(resolve(file)).href).catch((error: Error) => {
    throw new SettingsError(`--config: cannot load ${file}: ${error?.message}`);
  });
  if (typeof module.default === 'object' && module.default !== null) return module.default;
  throw new SettingsError(`--config: ${file} must have a default export such as { stores, hooks }`);
}
