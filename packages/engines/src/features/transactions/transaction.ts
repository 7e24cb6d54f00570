import type { Context } from '../../runtime/context.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { callSynchronously } from '../../runtime/sync-stores.ts';
import { checkFunction } from '../../runtime/validation/arguments.ts';
import { OpenWork } from '../once/open-work.ts';
import { withTransaction } from '../once/transactional.ts';

/** `shared.transaction()`: runs `work` in a new transaction, of whichever kind the backend has. */
export async function runTransaction<Tx, T>(context: Context<Tx>, work: (tx: Tx) => T | Promise<T>): Promise<T> {
  checkFunction('work', work);
  const { name, transactions, syncTransactions } = context.backend;
  const result =
    transactions === undefined
      ? syncTransactions?.run((tx) => callSynchronously('the callback of transaction()', work, tx) as T)
      : withTransaction(context, transactions, 'transaction()', undefined, async ({ tx, start }) =>
          start(() => work(tx)),
        );
  if (result === undefined) throw new EngineError('unsupported', `${name} does not support SQL transactions`);
  return context.state(OpenWork).track(result);
}
