/** `once()` inside a synchronous transaction. That transaction has the only write lock, so it needs no claim. */

import type { Context } from '../../runtime/context.ts';
import { inProgress, invalid } from '../../runtime/errors/engine-error.ts';
import { checkOutcome } from '../../runtime/handlers/outcome.ts';
import { callSynchronously, syncStoresOf } from '../../runtime/sync-stores.ts';
import { checkFunction, checkName } from '../../runtime/validation/arguments.ts';
import { refuseReserved } from '../../runtime/validation/reserved-names.ts';
import { Callback } from './callback.ts';
import { keyRequestOf, type OnceOptions } from './once.ts';
import { encodeRecord, recordName, replyIn } from './record.ts';

export function onceSynchronously<Tx, T>(
  context: Context<Tx>,
  tx: Tx,
  key: string,
  fn: (tx: Tx) => T,
  options: Pick<OnceOptions, 'body' | 'keepMs'>,
): T {
  const name = recordName(refuseReserved('key', checkName(key, 'key')));
  checkFunction('fn', fn);
  const { fingerprint, retention } = keyRequestOf(context, key, options);
  const { records, isHeld, savepoint } = syncStoresOf(context, tx);
  const callback = new Callback(context, key, fn);
  if (retention !== undefined) records.removeIfOver(name);
  const before = replyIn(context.values, records.get(name), key, fingerprint);
  // The asynchronous `once()` holds the lease of this name while its work runs.
  if ((before === undefined || before.startedBy !== undefined) && isHeld(name)) throw inProgress(key);
  if (before !== undefined) return callback.resultOf(before.reply);
  if (fingerprint.print !== '') context.values.observer?.onPlainText();
  // A caller that catches the error and commits must not keep half of the work without its key.
  const reply = savepoint(() => {
    const what = 'the callback of once()';
    const result = callback.serialise(checkOutcome(context.env, what, callSynchronously(what, fn, tx)));
    if (records.put(name, encodeRecord(fingerprint, result), 0n, undefined, retention?.keepMs).stored) return result;
    throw invalid(`${key} was completed from inside its own work: use a different key there`);
  });
  return callback.resultOf(reply, 'unknown');
}
