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
 * Parameters of the URL:
 * - SQLite: `synchronous=normal`.
 * - PostgreSQL: `schema`, and `sslmode`, `sslrootcert` (a file, or `system`), `sslcert`, `sslkey` and `sslpassword`, as
 *   in `psql`. With postgres.js, `require` does not verify the server. `pg` does, also with `prefer` and `allow`,
 *   unless you set `sslmode=no-verify` or `uselibpqcompat=true`. With postgres.js, a URL can list several hosts, of
 *   which the primary is used.
 * - MySQL: `singleWriter`, `ssl-mode` (`REQUIRED`, `VERIFY_CA` or `VERIFY_IDENTITY`), `ssl-ca`, `ssl-cert` and
 *   `ssl-key`. A mode such as `prefer` connects without TLS. Only host names can be verified, not IP addresses.
 * - PostgreSQL and MySQL: `query_timeout`, in milliseconds, where 0 means none. Default 30,000. A statement without a
 *   response then fails, and its connection is replaced. This includes your statements in `shared.transaction()`, but
 *   not `prepare()`. With postgres.js it is in seconds, and there is no limit with a synchronous standby.
 * - Redis: `eviction`, `persistence` and `keyPrefix`. With `rediss`, also `ssl_ca_certs`, `ssl_certfile`,
 *   `ssl_keyfile`, `ssl_check_hostname=false`, and `ssl_cert_reqs=none` or `skip_verify=true`.
 * - Redis Sentinel: also `sentinelUsername` and `sentinelPassword`, the Sentinels' own login. Ports default to 26379,
 *   and `/DATABASE` may follow the primary's name.
 *
 * On Redis, a second connection is the `subscriber`. Each reconnects if the server has become a replica, or is silent
 * for five seconds.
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
  if (text.includes('\ufffd')) throw invalid('the URL is not valid UTF-8: save the file that it comes from as UTF-8');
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
