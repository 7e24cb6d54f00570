/** The objects through which the application calls an actor. */

import type { OperationCall } from '@quorate/engines';
import { checkAbove, checkKnown, checkName, type Names, Operation, WITHOUT_CODEC } from '@quorate/engines/internal';
import { Instant } from '@quorate/patterns/base';
import type { ActorCallOptions, ActorType } from '../api/definition.ts';
import type { Handlers } from '../host/handlers.ts';
import type { Invocation } from '../host/invocation.ts';
import { actorKey } from '../runtime/keys.ts';
import type { ReadRequest, TraceContext } from '../runtime/messages.ts';
import { type Scope, timeoutOf } from '../runtime/scope.ts';
import { serialiseArguments } from '../runtime/values.ts';
import type { Caller, Outgoing } from './caller.ts';
import { Subscriptions } from './subscriptions.ts';

const OPTIONS: Names<ActorCallOptions> = { key: true, timeoutMs: true, signal: true };
/** Receipts are kept until a call's deadline. */
const TIMEOUT_MAX_MS = 86_400_000;

const CALL = new Operation('actor.call');

interface Target {
  readonly type: ActorType;
  readonly id: string;
  readonly actor: string;
  readonly options: ActorCallOptions | undefined;
  readonly from: Invocation | undefined;
}

export class Stubs {
  readonly #scope: Scope;
  readonly #caller: Caller;
  readonly #handlers: Handlers;
  readonly #closing: AbortSignal;
  readonly #subscriptions: Subscriptions;

  /** @param closing Once it has aborted, only handlers can make calls. */
  constructor(scope: Scope, caller: Caller, handlers: Handlers, closing: AbortSignal) {
    this.#scope = scope;
    this.#caller = caller;
    this.#handlers = handlers;
    this.#closing = closing;
    this.#subscriptions = new Subscriptions(scope, caller, closing);
  }

  /** @param from The handler that makes the calls. By default, the one that is running when a call is made. */
  create(type: ActorType, id: string, options: ActorCallOptions | undefined, from?: Invocation): object {
    checkKnown(type.name, options, OPTIONS);
    if (options?.key !== undefined) checkName(options.key, 'key');
    if (options?.timeoutMs !== undefined) checkAbove('timeoutMs', options.timeoutMs, 0);
    const target: Target = { type, id, actor: actorKey(type.name, id), options, from };
    const stub: Record<string, unknown> = {};
    for (const method in type.calls) stub[method] = (...args: unknown[]) => this.#invoke(target, method, args);
    for (const method in type.reads) {
      const read = (...args: unknown[]): Promise<unknown> => this.#invoke(target, method, args);
      read.subscribe = (...args: unknown[]): unknown => this.#subscribe(target, method, args);
      stub[method] = read;
    }
    return stub;
  }

  #subscribe(target: Target, method: string, values: readonly unknown[]): AsyncGenerator<unknown, void> {
    this.#closing.throwIfAborted();
    const args = serialiseArguments(values, this.#scope.settings.valueBytesMax, `the arguments of ${method}()`);
    const context = this.#scope.hooks.capture(WITHOUT_CODEC);
    const request: ReadRequest = { kind: 'read', actor: target.actor, method, args, context };
    return this.#subscriptions.subscribe(request, this.#timeoutOf(target), target.options?.signal);
  }

  #timeoutOf({ type, options }: Target): number {
    return Math.min(options?.timeoutMs ?? timeoutOf(this.#scope, type), TIMEOUT_MAX_MS);
  }

  #invoke(target: Target, method: string, args: readonly unknown[]): Promise<unknown> {
    const send = (trace?: TraceContext): Promise<unknown> => {
      try {
        return this.#send(target, method, args, trace);
      } catch (error) {
        return this.#scope.throttleRefusal().then(() => Promise.reject(error));
      }
    };
    if (!CALL.isObserved) return send();
    const call: OperationCall<'actor.call'> = {
      engine: this.#scope.engine,
      name: target.type.name,
      id: target.id,
      method,
      traceContext: {},
    };
    return CALL.trace(call, () => send(call.traceContext));
  }

  #send(target: Target, method: string, values: readonly unknown[], trace?: TraceContext): Promise<unknown> {
    const { env, settings, hooks } = this.#scope;
    const { type, actor, options, from } = target;
    const invocation = from?.isRunning ? from : (this.#handlers.current ?? from);
    const outer = invocation?.isRunning ? invocation.options : undefined;
    const abandoned = invocation?.isAbandoned ? invocation.options.activation : undefined;
    // The next owner runs the handler again, and must not have its calls undone by this run's cleanup.
    if (abandoned?.phase === 'ended') throw abandoned.lostError();
    if (outer === undefined) this.#closing.throwIfAborted();
    const args = serialiseArguments(values, settings.valueBytesMax, `the arguments of ${method}()`);
    const context = hooks.capture(WITHOUT_CODEC);
    let request: Outgoing;
    if (method in type.reads) request = { kind: 'read', actor, method, args, context, trace };
    else {
      const inner = options?.key === undefined ? invocation?.identify(actor, method) : undefined;
      const key = inner?.key ?? options?.key;
      request = { kind: 'call', actor, method, args, context, trace, key, outer: inner?.outer, chain: outer?.chain };
    }
    const deadline = Instant.add(env.clock.monotonic(), this.#timeoutOf(target));
    if (outer === undefined) return this.#caller.send(request, deadline, options?.signal);
    // The arguments may reveal state that is not committed yet.
    return new Promise((resolve, reject) =>
      outer.activation.whenDurable((failure) => {
        if (failure !== undefined) reject(outer.activation.lostError());
        else resolve(this.#caller.send(request, Instant.of(Math.min(deadline, outer.deadline)), options?.signal));
      }),
    );
  }
}
