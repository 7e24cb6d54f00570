import { waitAtMost } from '@quorate/env/async';
import type { Coordinator } from '../coordinator.ts';
import { invalid, shown } from '../runtime/errors/engine-error.ts';
import { BACKEND_OPTIONS, type BackendOptions, checkCoordinatorOptions } from '../runtime/options.ts';
import { processEnv } from '../runtime/process/process-env.ts';
import { checkAbove, checkKnown, checkName, copyOf, type Names } from '../runtime/validation/arguments.ts';
import type { BackendTls, CommandAccess, Opened, ServerRisks } from './access.ts';

/** Options of {@link openBackend}. */
export interface OpenBackendOptions extends BackendOptions, ServerRisks {
  /** The PostgreSQL schema, MySQL database or key prefix that separates this application from others. */
  readonly prefix?: string | undefined;
  /** Whether to create missing tables, and a missing SQLite file. Default true. */
  readonly prepare?: boolean | undefined;
  /** The timeout for connecting, in milliseconds. Default 10,000. */
  readonly timeoutMs?: number | undefined;
  /** Certificates for Redis, etcd, Consul, ZooKeeper and Quorate. PostgreSQL and MySQL take theirs in the URL. */
  readonly tls?: BackendTls | undefined;
  /** @internal */
  readonly command?: CommandAccess | undefined;
}

const RISKS: Names<ServerRisks> = { eviction: true, persistence: true, singleWriter: true };
const OPTIONS: Names<Omit<OpenBackendOptions, 'command'>> = {
  prefix: true,
  prepare: true,
  timeoutMs: true,
  tls: true,
  ...RISKS,
  ...BACKEND_OPTIONS,
};

/** A client may wait forever for a server that does not respond. */
const CLOSE_CLIENT_MS = 1000;

/** Makes `close()` end with closing the client, once. */
function owningClient({ shared, close: closeClient }: Opened): Coordinator<unknown> {
  if (closeClient === undefined) return shared;
  const closeCoordinator = shared.close.bind(shared);
  let closed: Promise<void> | undefined;
  shared.close = async (options) => {
    await closeCoordinator(options);
    closed ??= waitAtMost(processEnv(), CLOSE_CLIENT_MS, Promise.allSettled([closeClient()]));
    await closed;
  };
  return shared;
}

/**
 * Opens the backend that a URL names, and prepares it. The coordinator owns its client, so `close()` disconnects. If
 * the driver is not installed, the error names the package. `Tx` is the type of the driver's transactions.
 *
 * @param url Such as `sqlite:app.db`, `postgres://user@host/database`, `mysql://…`, `redis://host` or `memory:`.
 * @example
 * const shared = await openBackend(process.env.QUORATE_ENGINE ?? 'sqlite:app.db');
 */
export async function openBackend<Tx = unknown>(
  url: string | URL,
  options: OpenBackendOptions = {},
): Promise<Coordinator<Tx>> {
  const text = url instanceof URL ? url.href : url;
  if (typeof text !== 'string') throw invalid(`openBackend() needs a URL such as 'sqlite:app.db', not ${shown(url)}`);
  const { command, ...given } = options;
  checkKnown('openBackend', given, OPTIONS);
  checkCoordinatorOptions(options);
  const { prefix, prepare = true, timeoutMs = 10_000, tls } = options;
  if (prefix !== undefined) checkName(prefix, 'prefix');
  if (typeof prepare !== 'boolean') throw invalid(`prepare must be true or false, not ${shown(prepare)}`);
  // Both are loaded on demand. If only one were, the bundler would export what they share from `quorate/engines`.
  const [{ OPENERS }, { parseBackendUrl, withoutSecrets, withUrlAdvice }] = await Promise.all([
    import('./openers.ts'),
    import('./url.ts'),
  ]);
  const access = { url: parseBackendUrl(text), prefix, timeoutMs: checkAbove('timeoutMs', timeoutMs, 0), tls, command };
  let shared: Coordinator<unknown> | undefined;
  try {
    const opened = await OPENERS[access.url.protocol]!({
      ...access,
      options: copyOf<BackendOptions>(options, BACKEND_OPTIONS),
      risks: copyOf<ServerRisks>(options, RISKS),
    });
    shared = owningClient(opened);
    if (prepare) await shared.prepare();
    return shared as Coordinator<Tx>;
  } catch (error) {
    await shared?.close();
    if (error instanceof Error) error.message = withoutSecrets(withUrlAdvice(error.message), access.url);
    throw error;
  }
}
