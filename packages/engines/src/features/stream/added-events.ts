/**
 * Counts the events that a stream has gained. A producer cannot: its transaction may roll back, an id may be in use,
 * and SQL can append too. So a record has the last position that has been counted. Whoever advances it counts the rest.
 */
import type { Instant } from '@quorate/patterns/base';
import type { RecordStore } from '../../ports/record-store.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { type Counted, countedKeyOf, decode, encode, MINUTE_MS } from '../stats/storage.ts';
import type { Log } from './storage/log.ts';
import { positionBefore } from './storage/search.ts';

const recordsOf = <Tx>({ context }: Log<Tx>): RecordStore => withTimeouts(context.env, context.backend.records);

/**
 * @param activeAt When this process began to work on the stream. A stream's history starts a minute before the
 * earliest such time.
 */
export async function countAdded<Tx>(log: Log<Tx>, activeAt: Instant): Promise<number> {
  const [records, key] = [recordsOf(log), countedKeyOf(log.name)];
  const record = await records.get(key);
  const snapshot = await log.inspect();
  const { head, nowMs } = snapshot.state;
  let counted = decode<Counted>(record)?.position;
  if (head === (counted ?? 0)) return 0;
  // A failover can take a stream back.
  if (counted === undefined || counted > head) {
    const activeMs = nowMs - Math.ceil(log.context.env.clock.monotonic() - activeAt);
    counted = await positionBefore(log, snapshot, activeMs - MINUTE_MS);
  }
  const { stored } = await records.put(key, encode({ position: head }), record?.revision ?? 0n);
  return stored ? head - counted : 0;
}

/** Call this when a stream has been deleted, because its positions start again. */
export async function forgetAdded<Tx>(log: Log<Tx>): Promise<void> {
  const [records, key] = [recordsOf(log), countedKeyOf(log.name)];
  const record = await records.get(key);
  if (record !== undefined) await records.put(key, undefined, record.revision);
}
