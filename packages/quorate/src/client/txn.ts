import {
  absent,
  createRevision,
  get,
  modRevision,
  present,
  put,
  remove,
  value,
  version,
} from '@quorate/cluster/client/requests';

/**
 * Builders for the conditions and operations of a transaction. They only describe a request: pass the results to
 * `client.txn()`, which applies them atomically.
 *
 * @example
 * import { connect, txn } from 'quorate';
 *
 * const client = await connect();
 * const { succeeded } = await client.txn({
 *   if: [txn.absent('seats/12')],
 *   then: [txn.put('seats/12', 'Ann')],
 *   else: [txn.get('seats/12')],
 * });
 */
export const txn: {
  /** Operation: reads a key, a prefix or a range of keys. */
  readonly get: typeof get;
  /** Operation: sets a key to a value. */
  readonly put: typeof put;
  /** Operation: deletes a key, a prefix or a range of keys. */
  readonly remove: typeof remove;
  /** Condition: compares the value of a key. It is false if the key does not exist. */
  readonly value: typeof value;
  /** Condition: compares the number of writes since a key was created, which is 0 if the key does not exist. */
  readonly version: typeof version;
  /** Condition: compares the revision at which a key was created, which is 0 if the key does not exist. */
  readonly createRevision: typeof createRevision;
  /** Condition: compares the revision at which a key last changed, which is 0 if the key does not exist. */
  readonly modRevision: typeof modRevision;
  /** Condition: the key exists. */
  readonly present: typeof present;
  /** Condition: the key does not exist. */
  readonly absent: typeof absent;
} = { get, put, remove, value, version, createRevision, modRevision, present, absent };
