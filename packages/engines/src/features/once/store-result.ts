/** Stores the result of finished work outside a transaction. */
import { sameBytes } from '@quorate/patterns/integrity';
import type { Fence } from '../../ports/backend.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { holderOf } from '../lock/holder.ts';
import { OpenWork } from './open-work.ts';
import { encodeRecord, type Fingerprint } from './record.ts';
import { type Retention, scheduleExpiry } from './retention.ts';
import { attemptsAt, isWorthRetrying, writeResult } from './write-retries.ts';

const isLeaseLost = (error: unknown): boolean => error instanceof EngineError && error.code === 'lease-lost';

export interface Destination {
  readonly name: string;
  readonly retention: Retention | undefined;
  /** The lease under which the work ran, if any. */
  readonly under?: Fence;
  /** Whether the caller should stop waiting. */
  isOverdue(): boolean;
}

/**
 * Creates the record. `close()` does not stop the retries until they are overdue, because the work cannot be undone.
 */
export function storeResult<Tx>(context: Context<Tx>, destination: Destination, record: Uint8Array): Promise<void> {
  const { name, retention, under, isOverdue } = destination;
  const { records, leases } = context.backend;
  const put = (fence?: Fence) => records.put(name, record, 0n, fence, retention?.keepMs);
  let isStored = false;
  const write = async (): Promise<void> => {
    const { stored, ttlApplied } = await put(under).catch(async (error: unknown) => {
      // The lease is gone. Unless another caller has started the work since, the next one must learn that it is done.
      if (isLeaseLost(error) && (await holderOf(leases, name)) === 'nobody') return put();
      throw error;
    });
    // An existing record is either ours, after a lost acknowledgement, or that of another caller.
    const found = stored ? record : (await records.get(name))?.value;
    const hasExpired = found === undefined && retention !== undefined;
    if (hasExpired) return;
    if (found === undefined || !sameBytes(found, record)) {
      const message = `${name} was also run by another caller, whose result was stored: call again to get it`;
      throw new EngineError('lease-lost', message);
    }
    // An attempt that timed out may get here when the key already has a later result with its own expiry.
    if (retention !== undefined && !ttlApplied && !isStored) await scheduleExpiry(records, name, retention);
    isStored = true;
  };
  return writeResult(context, {
    name,
    sizeBytes: record.length,
    attempt: attemptsAt(context, name, write),
    isOverdue,
    onBackground(ended) {
      const { unstored } = context.state(OpenWork);
      unstored.add(name);
      void ended.then(() => unstored.delete(name));
    },
  });
}

/** What to store for finished work. */
export interface Completion {
  readonly reply: string;
  /** A short reply to store instead if the backend refuses `reply`, so that the work is not repeated. */
  readonly fallback?: string | undefined;
}

/** Writes the reply, or else its fallback. In the latter case, it still rejects with the backend's refusal. */
export async function writeWithFallback(
  fingerprint: Fingerprint,
  { reply, fallback }: Completion,
  write: (record: Uint8Array) => Promise<void>,
): Promise<void> {
  let record: Uint8Array | undefined;
  try {
    record = encodeRecord(fingerprint, reply);
    await write(record);
  } catch (error) {
    if (fallback !== undefined && !isWorthRetrying(error, record?.length) && !isLeaseLost(error))
      await write(encodeRecord(fingerprint, fallback));
    throw error;
  }
}
