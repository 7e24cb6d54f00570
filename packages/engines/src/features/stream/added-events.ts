/**
 * Counts the events that have been added to a stream, for its statistics. Producers cannot count them, because a
 * transaction may roll back, a repeated id adds nothing, and SQL functions append too. So a shared record stores the
 * last position that has been counted. The process that advances this record counts the events in between.
 */
import type { Instant } from '@quorate/patterns/base';
import type { RecordStore } from '../../ports/record-store.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { type Counted, countedKeyOf, decode, encode, MINUTE_MS } from '../stats/storage.ts';
import type { Log } from './storage/log.ts';
import { positionBefore } from './storage/search.ts';

const recordsOf = <Tx>({ context }: Log<Tx>): RecordStore => withTimeouts(context.env, context.backend.records);

/**
 * Returns the number of events that no process has counted yet, and records them as counted.
 *
 * @param activeAt When this process began to work on the stream. If nothing has been counted yet, counting starts with
 * the events of the minute before that.
 */
export async function countAdded<Tx>(log: Log<Tx>, activeAt: Instant): Promise<number> {
  const [records, key] = [recordsOf(log), countedKeyOf(log.name)];
  const record = await records.get(key);
  const snapshot = await log.inspect();
  const { head, nowMs } = snapshot.state;
  let counted = decode<Counted>(record)?.position;
  if (head === (counted ?? 0)) return 0;
  // If `counted` is missing or beyond the head, start counting one minute before `activeAt`. It is missing until the
  // first count. It can be beyond the head if a failover has lost the latest events.
  if (counted === undefined || counted > head) {
    const activeMs = nowMs - Math.ceil(log.context.env.clock.monotonic() - activeAt);
    counted = await positionBefore(log, snapshot, activeMs - MINUTE_MS);
  }
  const { stored } = await records.put(key, encode({ position: head }), record?.revision ?? 0n);
  return stored ? head - counted : 0;
}

/** Deletes the record of the counted position. Call it after deleting a stream, whose positions then restart at 1. */
export async function forgetAdded<Tx>(log: Log<Tx>): Promise<void> {
  const [records, key] = [recordsOf(log), countedKeyOf(log.name)];
  const record = await records.get(key);
  if (record !== undefined) await records.put(key, undefined, record.revision);
}
