import { expectSynchronous, notSynchronous, type SyncStores } from '../ports/sync-transactions.ts';
import type { Context } from './context.ts';
import { EngineError } from './errors/engine-error.ts';
import { CodecUse } from './values/codec-use.ts';

/** Returns the stores of a synchronous transaction. Throws `unsupported` if the backend has no such transactions. */
export function syncStoresOf<Tx>(context: Context<Tx>, tx: Tx): SyncStores {
  const { backend } = context;
  if (backend.syncTransactions !== undefined) {
    const stores = backend.syncTransactions.within(tx);
    context.state(CodecUse).checkSynchronously(stores);
    return stores;
  }
  const advice = backend.joined === undefined ? 'use sqlite()' : 'await the calls that take a tx instead';
  throw new EngineError('unsupported', `${backend.name} has no synchronous transactions for within(): ${advice}`);
}

/** Calls the application inside a synchronous transaction. An `async` function is refused before it has any effect. */
export function callSynchronously<P extends unknown[], T>(
  what: string,
  callback: (...parameters: P) => T,
  ...parameters: P
): T {
  if (Object.prototype.toString.call(callback) === '[object AsyncFunction]') throw notSynchronous(what);
  return expectSynchronous(what, callback(...parameters));
}
