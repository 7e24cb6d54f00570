/** Garbage collection and expiry. The leader finds the work, and the log makes every replica do the same. */
import { DELETED, type MaintenanceCommand } from '../protocol/commands.ts';
import { OK, type Reply } from '../protocol/messages.ts';
import { containsKey } from '../protocol/spans.ts';
import type { Stamp } from '../protocol/transactions.ts';
import type { RangeState } from './range-state.ts';
import { NO_BYTES } from './version-store.ts';

type Named<K extends MaintenanceCommand['kind']> = Extract<MaintenanceCommand, { kind: K }>;

export function advance(state: RangeState, { horizon, forgottenBefore }: Named<'advance'>): Reply {
  state.horizon = Math.max(state.horizon, horizon);
  state.outcomes.forgetBefore(forgottenBefore);
  return OK;
}

export function collect(state: RangeState, { keys }: Named<'collect'>): Reply {
  // See `RangeState.write`.
  if (state.exporting !== undefined) return OK;
  for (const key of keys) if (containsKey(state.span, key)) state.versions.collect(key, state.horizon);
  return OK;
}

/** An expiry is an ordinary deletion, so it conflicts with the transactions that have read the key. */
export function expire(state: RangeState, { keys, nowMs }: Named<'expire'>, stamp: Stamp): Reply {
  for (const key of keys) {
    if (!containsKey(state.span, key) || state.locks.holderOf({ start: key, end: '' }) !== undefined) continue;
    const expireAtMs = state.versions.current(key)?.expireAtMs ?? 0;
    if (expireAtMs === 0 || expireAtMs > nowMs) continue;
    state.write(key, { ...stamp, encoding: DELETED, data: NO_BYTES, expireAtMs: 0 });
  }
  return OK;
}
