import { EngineError } from './engine-error.ts';

type Ask = (...parameters: unknown[]) => unknown;

export interface Lent<C> {
  readonly tx: C;
  takeBack(): void;
  /** Why the server has ended the transaction by itself, if a query has shown that. */
  readonly undone: EngineError | undefined;
}

const ENDED = 'the transaction has ended: await all queries within the function that got tx';

/**
 * The connection of a pool as one transaction has it. It goes back when that ends, so that a query which nobody awaited would run within the transaction of somebody else, and be rolled
 * back with it, or spoil it. So queries that come later are refused.
 */
export function lend<C extends object>(
  connection: C,
  asks: readonly string[],
  /** For an error with which the server has ended the transaction by itself: what later queries are refused with. */
  undoneBy?: (error: unknown) => EngineError | undefined,
): Lent<C> {
  let isOver = false;
  let undone: EngineError | undefined;
  const watched = async (asked: unknown): Promise<unknown> => {
    try {
      const answer = await asked;
      // A prepared statement.
      const { execute } = Object(answer) as { execute?: Ask };
      return execute === undefined ? answer : Object.assign(answer as object, { execute: lent(answer, execute) });
    } catch (error) {
      undone ??= undoneBy!(error);
      throw error;
    }
  };
  const lent =
    (owner: unknown, ask: Ask): Ask =>
    (...parameters) => {
      if (isOver) return Promise.reject(new EngineError('invalid-argument', ENDED));
      if (undone !== undefined) return Promise.reject(undone);
      const asked = ask.apply(owner, parameters);
      return undoneBy === undefined ? asked : watched(asked);
    };
  return {
    tx: new Proxy(connection, {
      get(target, property) {
        const own = Reflect.get(target, property, target);
        return asks.includes(property as string) ? lent(target, own as Ask) : own;
      },
    }),
    takeBack() {
      isOver = true;
    },
    get undone() {
      return undone;
    },
  };
}
