/**
 * `query_timeout` of postgres.js cancels. A commit that waits for a synchronous standby then succeeds, though a failover would lose it, and only a notice says so. That names no
 * statement: so all are in doubt that were under way at that server.
 */
import { subscribe } from 'node:diagnostics_channel';
import { EngineError } from '../../../runtime/errors/engine-error.ts';

const MESSAGE =
  'PostgreSQL: a wait for the synchronous standby was cancelled, so a failover may lose the write: do not set query_timeout in postgres.js';

interface Address {
  readonly host: readonly string[];
  readonly port: readonly number[];
  readonly path?: string | false;
}

/** By host and port. The host of a Unix socket is null. */
const cancels = new Map<string, number>();
let isListening = false;
let hasWarned = false;

function hear(message: unknown): void {
  const { notice, host, port } = Object(message);
  const server = `${host} ${port}`;
  if (notice?.routine === 'SyncRepWaitForLSN') cancels.set(server, (cancels.get(server) ?? 0) + 1);
}

const serversOf = ({ host, port, path }: Address): string[] =>
  (path ? [null] : host).map((each, i) => `${each} ${port[i] ?? port[0]}`);

const cancelsAt = (address: Address | undefined): number =>
  (address ? serversOf(address) : [...cancels.keys()]).reduce((sum, server) => sum + (cancels.get(server) ?? 0), 0);

/** Before a commit. What it gives is for afterwards, and throws when that is in doubt. */
export function watchCancels(sql: object): (() => void) | undefined {
  const { options, release } = Object(sql);
  const address: Address | undefined = options?.query_timeout ? options : undefined;
  // What `reserve()` gives tells neither its options nor its server.
  if (address === undefined && release === undefined) return undefined;
  if (!isListening) subscribe('postgres:notice', hear);
  isListening = true;
  const before = cancelsAt(address);
  return () => {
    if (cancelsAt(address) === before) return;
    if (!hasWarned) process.emitWarning(MESSAGE, { code: 'QUORATE_POOL' });
    hasWarned = true;
    throw new EngineError('unavailable', MESSAGE, { outcome: 'unknown' });
  };
}
