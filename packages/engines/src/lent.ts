import { EngineError } from './engine-error.ts';

type Ask = (...parameters: unknown[]) => Promise<unknown>;

/**
 * The connection of a pool as one transaction has it. It goes back when that ends, so that a query which nobody awaited would run within the transaction of somebody else, and be rolled
 * back with it, or spoil it. So queries that come later are refused.
 */
export function lend<C extends object>(
  connection: C,
  asks: readonly string[],
  /** For an error with which the server has ended the transaction by itself: what later queries are refused with. Else each would be committed alone. */
  undoneBy?: (error: unknown) => EngineError | undefined,
): { readonly tx: C; takeBack(): Promise<unknown> } {
  let isOver = false;
  let undone: EngineError | undefined;
  let last: Promise<unknown> = Promise.resolve();
  /** One after the other, as the connection does them: one that waits there could not be stopped any more. */
  const watched =
    (owner: object, ask: Ask): Ask =>
    (...parameters) => {
      const asked = last.then(async () => {
        if (undone !== undefined) throw undone;
        try {
          const answer = await ask.apply(owner, parameters);
          // A prepared statement.
          const { execute } = Object(answer) as { execute?: Ask };
          return execute === undefined
            ? answer
            : Object.assign(answer as object, { execute: watched(answer as object, execute) });
        } catch (error) {
          undone ??= undoneBy!(error);
          throw error;
        }
      });
      last = asked.catch(() => {});
      return asked;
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
      return undoneBy === undefined ? own : watched(target, own as Ask);
    },
  });
  return {
    tx,
    takeBack() {
      isOver = true;
      return last;
    },
  };
}
