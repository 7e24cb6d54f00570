/** `quorate proxy --cells`: the cell router as a mode of the proxy. */
import { type Backend, Coordinator, EngineError } from '@quorate/engines';
import { processEnv } from '@quorate/engines/internal';
import { reasonOf } from '@quorate/patterns/base';
import type { CellRouterOptions } from '@quorate/services/cells';
import type { Command } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { type EngineAccess, type OpenEngine, openEngine, withoutSecrets } from '../features/engine-url.ts';
import { seconds } from '../support/arguments.ts';

export interface CellProxyFlags {
  readonly cells?: string | true;
  readonly tenantHeader?: string | undefined;
  readonly tenantSubdomain?: string;
  readonly tenantPath?: string;
  readonly tableFile?: string;
  readonly holdTimeout?: number;
}

const ONLY_WITH_CELLS = ['tenantSubdomain', 'tenantPath', 'tableFile', 'holdTimeout'];
const NOT_WITH_CELLS = ['service', 'tcp', 'tag', 'zone', 'affinityHeader', 'shardSize', 'retries'];

export function withCellOptions(command: Command): Command {
  return command
    .option(
      '--cells [name]',
      'forward each tenant to its cell, by --tenant-header, --tenant-subdomain or --tenant-path',
    )
    .option('--tenant-subdomain <domain>', 'with --cells: the tenant is the label before this domain')
    .option('--tenant-path <prefix>', 'with --cells: the tenant is the path segment after this prefix')
    .option('--table-file <file>', 'with --cells: save the routing table here, to start from during an outage')
    .option('--hold-timeout <seconds>', 'with --cells: time that a request waits for a move (default: 20)', seconds);
}

/** Returns undefined without `--cells`. Throws if a flag does not apply to the mode. */
export function cellRouterOptionsOf(command: Command): CellRouterOptions | undefined {
  const { cells, tenantHeader, tenantSubdomain, tenantPath, tableFile, holdTimeout } = command.opts<CellProxyFlags>();
  const excluded = cells === undefined ? ONLY_WITH_CELLS : NOT_WITH_CELLS;
  const misplaced = command.options.find(
    (option) =>
      excluded.includes(option.attributeName()) && command.getOptionValueSource(option.attributeName()) === 'cli',
  );
  if (misplaced !== undefined)
    throw new SettingsError(`${misplaced.long} ${cells === undefined ? 'needs' : 'cannot be combined with'} --cells`);
  if (cells === undefined) return undefined;
  const [tenant, ...others] = [
    ...(tenantHeader === undefined ? [] : [{ header: tenantHeader }]),
    ...(tenantSubdomain === undefined ? [] : [{ subdomainOf: tenantSubdomain }]),
    ...(tenantPath === undefined ? [] : [{ pathAfter: tenantPath }]),
  ];
  if (tenant === undefined || others.length > 0)
    throw new SettingsError('--cells needs exactly one of --tenant-header, --tenant-subdomain and --tenant-path');
  return { tenant, tableFile, name: cells === true ? undefined : cells, holdMaxMs: holdTimeout && holdTimeout * 1000 };
}

/**
 * Some clients connect when they are created, but the router must be able to start while the control plane is down. If
 * opening fails, this returns a coordinator that tries again on each request.
 */
export async function openEngineEventually(access: EngineAccess): Promise<OpenEngine> {
  let opening: Promise<OpenEngine> | undefined;
  const open = (): Promise<OpenEngine> => {
    opening ??= openEngine(access).catch((error: unknown) => {
      opening = undefined;
      if (error instanceof SettingsError) throw error;
      throw new EngineError('unavailable', withoutSecrets(reasonOf(error), access.url), { outcome: 'not-applied' });
    });
    return opening;
  };
  try {
    return await open();
  } catch (error) {
    if (error instanceof SettingsError) throw error;
  }
  const backend = recordsOnly(access.url.protocol.slice(0, -1), async () => (await open()).shared.backend);
  return { shared: new Coordinator(backend, processEnv()), close: async () => (await opening)?.close() };
}

/** A backend with only what a router needs: the records of the cell table and of the service registry. */
function recordsOnly(name: string, opened: () => Promise<Backend>): Backend {
  const refuse = (): Promise<never> =>
    Promise.reject(new EngineError('unsupported', 'the cell router uses only records'));
  return {
    name,
    guarantees: { guard: 'token-only', afterFailover: 'may-forget', waiters: 'unfair', watch: 'hint', ttlMinMs: 10 },
    records: {
      get: async (key) => (await opened()).records.get(key),
      list: async (prefix) => (await opened()).records.list(prefix),
      put: async (...parameters) => (await opened()).records.put(...parameters),
    },
    leases: { acquire: refuse, renew: refuse, release: refuse, held: refuse },
    logs: { append: refuse, read: refuse, remove: refuse },
  };
}
