import { ActorError, LocalActors } from '@quorate/patterns/actors';
import { checkFunction, checkOptions, count, positive, type Rules, runtime } from '../platform/options.ts';
import { type RuntimeOptions, runtimeOf } from '../platform/runtime.ts';

/** Options of {@link actor}. */
export interface ActorOptions extends RuntimeOptions {
  /** Timeout of a call, including its time in the mailbox, in milliseconds. Default 30,000. */
  readonly timeoutMs?: number | undefined;
  /** Maximum number of calls in the mailbox. Further calls are rejected. Default 10,000. */
  readonly waitingMax?: number | undefined;
}

/** Receives the current state and returns the next. If it throws, the call rejects and the state is not replaced. */
export type ActorHandler<S> = (state: S, ...values: never[]) => PromiseLike<S> | S;

/** An object with one method per handler. Each method resolves with the new state. */
export type Actor<S, H> = {
  readonly [K in keyof H]: H[K] extends (state: S, ...values: infer V) => unknown
    ? (...values: V) => Promise<S>
    : never;
};

const RULES: Rules<ActorOptions> = { env: runtime, timeoutMs: positive, waitingMax: count };
const NAME = 'actor';

/**
 * Creates an in-process actor: a state that is changed by one handler at a time, even if handlers are asynchronous. A
 * handler must not await a call to its own actor, because that call would wait for it.
 *
 * @example
 * const account = actor({ balance: 0 }, {
 *   deposit: (state, amount: number) => ({ balance: state.balance + amount }),
 * });
 * await account.deposit(5); // { balance: 5 }
 */
export function actor<S, H extends Readonly<Record<string, ActorHandler<S>>>>(
  state: S,
  handlers: H,
  options: ActorOptions = {},
): Actor<S, H> {
  checkOptions('actor', options, RULES);
  const { timeoutMs = 30_000, waitingMax: messagesMax = 10_000 } = options;
  const actors = new LocalActors<readonly [name: string, values: never[]], S>(runtimeOf(options), {
    name: NAME,
    timeoutMs,
    // A handler that throws has not replaced the state, so the actor needs no restart.
    onFailure: () => 'resume',
  });
  let current = state;
  const become = (next: S): S => {
    current = next;
    return next;
  };
  const handle = ([name, values]: readonly [string, never[]]): S | Promise<S> => {
    const next = handlers[name]!(current, ...values);
    return isPromiseLike(next) ? Promise.resolve(next).then(become) : become(next);
  };
  actors.spawn(NAME, () => handle, { mailbox: { messagesMax } });
  const methods = Object.entries(handlers).map(([name, handler]) => {
    checkFunction('actor', `handler ${name}`, handler);
    // With a `then` method, awaiting the actor would call that handler.
    if (name === 'then')
      throw new TypeError('actor: a handler cannot be named "then", because the actor would be mistaken for a promise');
    return [name, (...values: never[]) => actors.ask(NAME, [name, values]).catch(thrown)];
  });
  return Object.fromEntries(methods);
}

/** Rethrows a handler's own error instead of the `ActorError` that wraps it. */
function thrown(error: unknown): never {
  throw error instanceof ActorError && error.code === 'failed' ? error.cause : error;
}

function isPromiseLike<T>(value: T | PromiseLike<T>): value is PromiseLike<T> {
  return typeof (value as PromiseLike<T> | null | undefined)?.then === 'function';
}
