/**
 * The `query_timeout` of postgres.js cancels statements. A commit that is waiting for a synchronous standby then
 * succeeds, although a failover would lose it, and only a notice reports that. The notice identifies no statement, so
 * every statement in flight on that server has an unknown outcome.
 */
import { subscribe } from 'node:diagnostics_channel';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { stateOf } from '../../../runtime/process/shared-state.ts';
import type { Warnings } from '../../../runtime/warnings.ts';

const MESSAGE =
  'PostgreSQL: a wait for the synchronous standby was cancelled, so a failover may lose the write: do not set query_timeout in postgres.js';

interface Address {
  readonly host: readonly string[];
  readonly port: readonly number[];
  readonly path?: string | false;
}

/** Counts the notices per server. There is one instance per process, like the diagnostics channel itself. */
class CancelledWaits {
  /** By host and port. The host of a Unix socket is null. */
  readonly #counts = new Map<string, number>();

  constructor() {
    subscribe('postgres:notice', (message) => {
      const { notice, host, port } = Object(message);
      const server = `${host} ${port}`;
      if (notice?.routine === 'SyncRepWaitForLSN') this.#counts.set(server, (this.#counts.get(server) ?? 0) + 1);
    });
  }

  /** Without an address, returns the total for all servers. */
  countAt(address: Address | undefined): number {
    const servers = address === undefined ? [...this.#counts.keys()] : serversOf(address);
    return servers.reduce((sum, server) => sum + (this.#counts.get(server) ?? 0), 0);
  }
}

const serversOf = ({ host, port, path }: Address): string[] =>
  (path ? [null] : host).map((each, i) => `${each} ${port[i] ?? port[0]}`);

/** Call this before a commit, and the returned function after it. That throws if the commit may be unreplicated. */
export function watchCancels(sql: object, warnings: Warnings): (() => void) | undefined {
  const { options, release } = Object(sql);
  const address: Address | undefined = options?.query_timeout ? options : undefined;
  // A connection from `reserve()` exposes neither its options nor its server, so it is always watched.
  if (address === undefined && release === undefined) return undefined;
  const cancelled = stateOf(globalThis, CancelledWaits);
  const before = cancelled.countAt(address);
  return () => {
    if (cancelled.countAt(address) === before) return;
    warnings.once('QUORATE_POOL', MESSAGE, { scope: globalThis });
    throw new EngineError('unavailable', MESSAGE, { outcome: 'unknown' });
  };
}
