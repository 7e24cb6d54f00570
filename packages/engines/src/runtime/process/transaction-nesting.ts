/** Tracks which of Quorate's transactions the current code runs inside. */
import type { AsyncLocalStorage } from 'node:async_hooks';

export interface OpenTransaction {
  /** Identifies the connection pool. */
  readonly pool: object;
  readonly outer: readonly OpenTransaction[];
  isOpen: boolean;
}

// Undefined where the module is missing, as in a browser. A static import would make the whole package fail to load.
const hooks = globalThis.process?.getBuiltinModule?.('node:async_hooks');
const current: AsyncLocalStorage<OpenTransaction> | undefined = hooks && new hooks.AsyncLocalStorage();

/** Returns the transactions that enclose the current code and are still open. */
export function enclosingTransactions(): OpenTransaction[] {
  const innermost = current?.getStore();
  return innermost === undefined ? [] : [...innermost.outer, innermost].filter(({ isOpen }) => isOpen);
}

export function runInside<T>(transaction: OpenTransaction, callback: () => T): T {
  return current === undefined ? callback() : current.run(transaction, callback);
}
