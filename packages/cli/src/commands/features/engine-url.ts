/** Opens the backend named by `--engine URL`, with the flags of a command in place of the options of `openBackend`. */
import { type Coordinator, openBackend, type Warning } from '@quorate/engines';
import { markAsTool, OpenError, parseBackendUrl } from '@quorate/engines/internal';
import { LOCAL_ENDPOINTS } from 'quorate/internal/client/local-endpoints';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { type ClientTlsFlags, clientTlsOf } from 'quorate/internal/config/tls-settings';
import { writeError } from '../support/output.ts';
import { engineTlsOf, withTlsAdvice } from './engine-tls.ts';

export { withoutSecrets } from '@quorate/engines/internal';

export interface OpenEngine {
  readonly shared: Coordinator<never>;
  close(): Promise<unknown> | unknown;
}

export interface EngineAccess {
  readonly url: URL;
  /** The schema or key prefix, if the application sets one. */
  readonly prefix: string | undefined;
  readonly timeoutMs: number;
  readonly tlsFlags?: ClientTlsFlags;
  /** Whether the command outlasts outages, so that its client must reconnect. */
  readonly isLongRunning?: boolean;
}

const LOCAL_URL = parseBackendUrl(`quorate://${LOCAL_ENDPOINTS}`);
const NO_BACKEND_ADVICE =
  '\n  quorate dev starts a cluster at these addresses; for a database, pass --engine or set QUORATE_ENGINE to its URL';

function asSettingsError(error: unknown): unknown {
  if (!(error instanceof OpenError)) return error;
  return new SettingsError(
    error.message.replace('the backend URL', '--engine').replace(/the option (tls|prefix)/, '--$1'),
  );
}

export function parseEngineUrl(given: string): URL {
  try {
    return parseBackendUrl(given);
  } catch (error) {
    throw asSettingsError(error);
  }
}

/** Opens a SQL database as an application does, because a command's clients limit how long they wait for a lock. */
export function openForMigration(url: URL, prefix: string | undefined): Promise<Coordinator<never>> {
  const onWarning = ({ message }: Warning): void => writeError(`${message}\n`);
  return openBackend<never>(url, { prefix, prepare: false, onWarning }).catch((error: unknown) => {
    throw asSettingsError(error);
  });
}

/** Creates no tables, so that a command with a wrong URL changes nothing. */
export async function openEngine(access: EngineAccess): Promise<OpenEngine> {
  const { url, prefix, timeoutMs, tlsFlags = {}, isLongRunning = false } = access;
  // The cluster's client reads the files itself, and again when they change.
  const tls = url.protocol === 'quorate:' ? undefined : engineTlsOf(tlsFlags);
  try {
    const shared = await openBackend<never>(url, {
      ...{ prefix, timeoutMs, tls, prepare: false },
      command: {
        isLongRunning,
        async connectToCluster(address) {
          const { connect } = await import('quorate/internal/client/connect');
          return connect({ ...address, tls: clientTlsOf(tlsFlags) });
        },
      },
    });
    markAsTool(shared.context);
    return { shared, close: () => shared.close({ timeoutMs: 0 }) };
  } catch (error) {
    if (error instanceof Error && url.host === LOCAL_URL.host) error.message += NO_BACKEND_ADVICE;
    const isRedis = url.protocol.startsWith('redis') && !(error instanceof OpenError);
    throw isRedis
      ? withTlsAdvice(error, tls !== undefined || url.protocol.startsWith('rediss'))
      : asSettingsError(error);
  }
}
