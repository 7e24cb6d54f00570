import { EngineError, invalid } from '../../runtime/errors/engine-error.ts';

export type Call = (...parameters: unknown[]) => unknown;

const ENDED = 'the transaction has ended: await all queries inside the function that received tx';
const NESTED =
  'the work of once() already runs in a transaction: remove commit, rollback, begin and ORM transaction() calls, or begin the transaction first and pass it as { tx }';

/** Statements that begin or end a transaction. Any that this misses are detected when the result is stored. */
const CONTROLS =
  /^\s*(?:begin(?!\s+not\b)|start\s+transaction|commit|end|abort|rollback(?!\s+(?:\w+\s+)?to\b))(?:[\s;]|--|\/\*|$)/i;

export const isControl = (text: unknown): boolean => typeof text === 'string' && CONTROLS.test(text);

/** Marks a `tx` that refuses statements once its transaction has ended. It is registered, for copies of this package. */
export const ENDS_WITH_TRANSACTION: unique symbol = Symbol.for('quorate.endsWithTransaction');

export const endsWithTransaction = (tx: object): boolean => Reflect.get(tx, ENDS_WITH_TRANSACTION) === true;

/**
 * One transaction's use of a pooled connection. The connection returns to the pool afterwards, so a query that was not
 * awaited would run in another caller's transaction. The scope therefore refuses late queries, and also statements that
 * could commit the work without its result.
 */
export class TransactionScope {
  #isOver = false;
  /** Set when a query has shown that the transaction can only be rolled back. */
  abortReason: EngineError | undefined;
  /** Whether the work used a cursor or stream of `pg`. One that was left open blocks the connection indefinitely. */
  hadCursor = false;
  /** Counts accesses to the connection. See `TransactionUsage`. */
  uses = 0;

  /** Returns the error for a statement that must not be sent. */
  refusal(text: unknown): EngineError | undefined {
    if (this.#isOver) return invalid(ENDED);
    if (isControl(text))
      this.abortReason ??= new EngineError('invalid-argument', NESTED, { reason: 'nested-transaction' });
    return this.abortReason;
  }

  readonly end = (): void => {
    this.#isOver = true;
  };
}

/** Methods of mysql2 that send a transaction control statement. */
const SHORTHANDS = new Map<unknown, string>([
  ['beginTransaction', 'begin'],
  ['commit', 'commit'],
  ['rollback', 'rollback'],
]);

/** With mysql2, each of these would hand the open transaction to the pool's next user. */
const RELEASE_METHODS = new Set<unknown>(['release', 'end', Symbol.dispose, Symbol.asyncDispose]);
const keep = async (callback?: unknown): Promise<void> => void (typeof callback === 'function' && callback());

/** Wraps a connection of `pg` or `mysql2`, so that its query methods work only within the scope. */
export function scoped<C extends object>(
  scope: TransactionScope,
  connection: C,
  queryMethods: readonly string[],
  /** If a driver error has ended the transaction on the server, returns the error for later queries. */
  abortedBy?: (error: unknown) => EngineError | undefined,
): C {
  const watched = async (sent: unknown): Promise<unknown> => {
    try {
      const answer = await sent;
      // The result of `prepare` has its own `execute` method.
      const { execute } = Object(answer) as { execute?: Call };
      return execute === undefined ? answer : Object.assign(answer as object, { execute: scopedCall(answer, execute) });
    } catch (error) {
      scope.abortReason ??= abortedBy!(error);
      throw error;
    }
  };
  const scopedCall =
    (owner: unknown, send: Call): Call =>
    (...parameters) => {
      const { text, sql, submit } = Object(parameters[0]) as Readonly<Record<string, unknown>>;
      const refusal = scope.refusal(text ?? sql ?? parameters[0]);
      if (refusal !== undefined) return refuse(refusal, parameters.at(-1));
      scope.hadCursor ||= submit !== undefined;
      if (abortedBy === undefined) return send.apply(owner, parameters);
      const callback = parameters.at(-1);
      if (typeof callback !== 'function') return watched(send.apply(owner, parameters));
      // A promise-based connection of mysql2 would never call the callback.
      return void watched(send.apply(owner, parameters.slice(0, -1))).then(
        (answer) => callback(null, ...(answer as unknown[])),
        (error) => callback(error),
      );
    };
  /** Methods that the work has replaced, for example to log queries. On the connection they would outlive the scope. */
  const replaced = new Map<unknown, unknown>();
  const isScoped = (property: string | symbol): boolean =>
    queryMethods.includes(property as string) || RELEASE_METHODS.has(property) || SHORTHANDS.has(property);
  const tx: C = new Proxy(connection, {
    defineProperty(target, property, descriptor) {
      if (isScoped(property)) replaced.set(property, descriptor.value);
      return isScoped(property) || Reflect.defineProperty(target, property, descriptor);
    },
    deleteProperty: (target, property) => replaced.delete(property) || Reflect.deleteProperty(target, property),
    // Test spies read the method that they wrap from here.
    getOwnPropertyDescriptor(target, property) {
      const own = Reflect.getOwnPropertyDescriptor(target, property);
      if (!isScoped(property) || !(property in target) || own?.configurable === false) return own;
      return {
        value: Reflect.get(tx, property),
        writable: true,
        configurable: true,
        enumerable: own?.enumerable === true,
      };
    },
    get(target, property) {
      if (property === ENDS_WITH_TRANSACTION) return true;
      scope.uses += 1;
      if (replaced.has(property)) return replaced.get(property);
      const own = Reflect.get(target, property, target);
      // The connection is released only when the transaction has ended.
      if (own !== undefined && RELEASE_METHODS.has(property)) return keep;
      if (own !== undefined && SHORTHANDS.has(property))
        return () => Promise.reject(scope.refusal(SHORTHANDS.get(property)));
      return queryMethods.includes(property as string) ? scopedCall(target, own as Call) : own;
    },
  });
  return tx;
}

/** Knex passes a callback, and would leave a rejected promise unhandled. */
function refuse(refusal: EngineError, callback: unknown): Promise<never> | undefined {
  if (typeof callback !== 'function') return Promise.reject(refusal);
  void Promise.resolve(refusal).then(callback as Call);
  return undefined;
}
