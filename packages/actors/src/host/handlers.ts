/**
 * Runs the application's handlers: with a deadline, with tracing, and so that their calls can be attributed to them.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { EngineError, type OperationCall } from '@quorate/engines';
import { checkOutcome, type HandlerRun, type Invoke, Operation, type StoredWork } from '@quorate/engines/internal';
import type { ActorType } from '../api/definition.ts';
import { idOf, typeOf } from '../runtime/keys.ts';
import { failure, type MethodCall, type Outcome, success } from '../runtime/messages.ts';
import type { Scope } from '../runtime/scope.ts';
import { deserialiseArguments, serialise } from '../runtime/values.ts';
import { type Effects, Invocation, type InvocationOptions } from './invocation.ts';

export interface Run {
  readonly outcome: Outcome;
  /** Undefined if the handler has failed, or is a read. */
  readonly effects: Effects | undefined;
  /** What the handler has thrown. */
  readonly error?: unknown;
}

export interface RunOptions extends InvocationOptions {
  /** The number of this attempt of a message or an alarm. Default 1. */
  readonly attempt?: number | undefined;
  /** False if nobody receives the result, which may then be any value. */
  readonly hasCaller: boolean;
  /** Called with a function that abandons the run, if the handler does not end synchronously. */
  readonly onWait?: (abandon: (reason: unknown) => void) => void;
}

const RUN = new Operation('actor.run');

const CURRENT = new AsyncLocalStorage<Invocation>();

const failed = (error: unknown): Run => ({ outcome: failure(error), effects: undefined, error });

export function describeCall(actor: string, { method, context }: MethodCall, attempt: number): StoredWork {
  return { kind: 'actor', name: typeOf(actor), id: idOf(actor), step: method, attempt, context };
}

const isThenable = (value: unknown): value is PromiseLike<unknown> =>
  typeof (value as PromiseLike<unknown> | undefined)?.then === 'function';

export class Handlers {
  /** Undefined unless a handler is async, which spares other applications its cost. */
  readonly #storage: AsyncLocalStorage<Invocation> | undefined;
  readonly #scope: Scope;
  #synchronous: Invocation | undefined;

  constructor(scope: Scope, types: Iterable<ActorType>) {
    this.#scope = scope;
    const handlers = [...types].flatMap(({ calls, reads, alarms }) => [calls, reads, alarms].flatMap(Object.values));
    this.#storage = handlers.some((handler) => handler.constructor.name === 'AsyncFunction') ? CURRENT : undefined;
  }

  /** The handler that the current code belongs to, if it is running or abandoned. */
  get current(): Invocation | undefined {
    const invocation = this.#synchronous ?? this.#storage?.getStore();
    if (invocation?.options.scope !== this.#scope) return undefined;
    return invocation.isRunning || invocation.isAbandoned ? invocation : undefined;
  }

  /** Returns a promise only if the handler does, or must wait for the event loop. Never throws or rejects. */
  run(options: RunOptions, before: Effects): Run | Promise<Run> {
    const { type, kind, activation } = options;
    // Calls of many requests share sockets and batches, and may come from other processes.
    const handler: HandlerRun = {
      feature: 'actor',
      name: type.name,
      isAtLeastOnce: kind !== 'reads',
      asyncContext: 'none',
    };
    const attempt = (invoke: Invoke): Run | Promise<Run> => {
      if (activation.phase === 'ended' && kind !== 'reads') throw activation.lostError();
      // The option `around` is applied further in, where the handler's deadline covers it.
      return invoke(undefined, () => {
        const invocation = new Invocation(options, before);
        return RUN.isObserved ? this.#traced(options, invocation) : this.#start(options, invocation);
      });
    };
    try {
      const run = this.#scope.handlers.run(handler, attempt);
      return run instanceof Promise ? run.catch(failed) : run;
    } catch (error) {
      return failed(error);
    }
  }

  #traced(options: RunOptions, invocation: Invocation): Promise<Run> {
    const { scope, activation, type, call } = options;
    const operation: OperationCall<'actor.run'> = {
      engine: scope.engine,
      name: type.name,
      id: idOf(activation.key),
      method: call.method,
      traceContext: call.trace,
      sendContext: {},
    };
    let run: Run;
    const traced = RUN.trace(operation, async () => {
      invocation.trace = operation.sendContext;
      run = await this.#start(options, invocation);
    });
    return traced.then(() => run);
  }

  #start(options: RunOptions, invocation: Invocation): Run | Promise<Run> {
    let result: unknown;
    try {
      result = this.#scope.hooks.hasAround
        ? this.#callAround(options, invocation)
        : this.#callHandler(options, invocation);
    } catch (error) {
      invocation.end();
      throw error;
    }
    if (!isThenable(result)) return finish(options, invocation, result);
    return awaitHandler(options, invocation, result).then((value) => finish(options, invocation, value));
  }

  #callAround(options: RunOptions, invocation: Invocation): Promise<unknown> {
    const { activation, call, attempt = 1 } = options;
    return this.#scope.hooks.around(describeCall(activation.key, call, attempt), () => {
      if (invocation.isAbandoned) throw invocation.signal.reason;
      return this.#callHandler(options, invocation);
    });
  }

  #callHandler({ type, kind, call }: RunOptions, invocation: Invocation): unknown {
    const handler = type[kind][call.method];
    if (handler === undefined) {
      const message = `${type.name} has no ${call.method} in its ${kind}: the process that owns it may run other code than the caller`;
      throw new EngineError('unsupported', message, { reason: 'unknown-method' });
    }
    const args = deserialiseArguments(call.args);
    if (this.#storage !== undefined) return this.#storage.run(invocation, handler, invocation.self, ...args);
    this.#synchronous = invocation;
    try {
      return handler(invocation.self, ...args);
    } finally {
      this.#synchronous = undefined;
    }
  }
}

/** A handler that is abandoned keeps running, but on a copy of the state that is never used. */
function awaitHandler(options: RunOptions, invocation: Invocation, result: PromiseLike<unknown>): Promise<unknown> {
  const { scope, activation, call, deadline, onWait } = options;
  return new Promise((resolve, reject) => {
    const abandon = (reason: unknown): void => {
      if (!invocation.isRunning) return;
      timer[Symbol.dispose]();
      invocation.abandon(reason);
      reject(reason);
    };
    const end = (settle: (value: unknown) => void, value: unknown): void => {
      timer[Symbol.dispose]();
      invocation.end();
      settle(value);
    };
    const timer = scope.env.timers.at(deadline, () => {
      const message = `the handler of ${call.method} in ${activation.key} did not finish in time`;
      abandon(new EngineError('timed-out', message, { outcome: 'not-applied' }));
    });
    onWait?.(abandon);
    result.then(
      (value) => end(resolve, value),
      (error: unknown) => end(reject, error),
    );
  });
}

function finish({ scope, kind, call, hasCaller }: RunOptions, invocation: Invocation, result: unknown): Run {
  invocation.end();
  checkOutcome(scope.env, 'the handler', result);
  const json = hasCaller ? serialise(result, scope.settings.valueBytesMax, `the result of ${call.method}()`) : '';
  return { outcome: success(json), effects: kind === 'reads' ? undefined : invocation.effects() };
}
