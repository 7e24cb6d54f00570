import { EngineError } from './engine-error.ts';

/**
 * The connection of a pool as one transaction has it. It goes back when that ends, so that a query which nobody awaited would run within the transaction of somebody else, and be rolled
 * back with it, or spoil it. So queries that come later are refused.
 */
export function lend<C extends object>(
  connection: C,
  asks: readonly string[],
  /** For an error with which the server has ended the transaction by itself: what later queries are refused with. Else each would be committed alone. */
  undoneBy?: (error: unknown) => EngineError | undefined,
): { readonly tx: C; takeBack(): void } {
  let isOver = false;
  let undone: EngineError | undefined;
  const watched =
    (ask: (...parameters: unknown[]) => Promise<unknown>) =>
    async (...parameters: unknown[]): Promise<unknown> => {
      if (undone !== undefined) throw undone;
      try {
        return await ask.apply(connection, parameters);
      } catch (error) {
        undone ??= undoneBy!(error);
        throw error;
      }
    };
  const refuse = () =>
    Promise.reject(
      new EngineError(
        'invalid-argument',
        'the transaction has ended: await all queries within the function that got tx',
      ),
    );
  const tx = new Proxy(connection, {
    get(target, property) {
      const own = Reflect.get(target, property, target);
      if (!asks.includes(property as string)) return own;
      if (isOver) return refuse;
      return undoneBy === undefined ? own : watched(own as Parameters<typeof watched>[0]);
    },
  });
  return {
    tx,
    takeBack() {
      isOver = true;
    },
  };
}
