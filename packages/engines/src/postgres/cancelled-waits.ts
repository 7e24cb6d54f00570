/**
 * `query_timeout` of postgres.js cancels. A commit that waits for a synchronous standby then succeeds, though a failover would lose it, and only a notice says so. That names no
 * statement: so all are in doubt that were under way.
 */
import { subscribe } from 'node:diagnostics_channel';
import { EngineError } from '../engine-error.ts';

const MESSAGE =
  'PostgreSQL: a wait for the synchronous standby was cancelled, so a failover may lose what was written: give postgres.js no query_timeout';

/** Undefined until somebody listens. */
let cancels: number | undefined;

function hear(message: unknown): void {
  if (Object(message).notice?.routine !== 'SyncRepWaitForLSN') return;
  if (cancels === 0) process.emitWarning(MESSAGE, { code: 'QUORATE_POOL' });
  cancels = (cancels ?? 0) + 1;
}

/** Before a commit. What it gives is for afterwards, and throws when that is in doubt. */
export function watchCancels(sql: object): (() => void) | undefined {
  if (!Object(sql).options?.query_timeout) return undefined;
  if (cancels === undefined) subscribe('postgres:notice', hear);
  cancels ??= 0;
  const before = cancels;
  return () => {
    if (cancels !== before) throw new EngineError('unavailable', MESSAGE, { outcome: 'unknown' });
  };
}
