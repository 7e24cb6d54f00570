/**
 * The calling side. Sends each request to the owner of its actor, and retries it until its deadline while the owner
 * changes or is unreachable. A refusal, such as a full mailbox, is never retried.
 */

import { EngineError } from '@quorate/engines';
import { PendingSet, randomId } from '@quorate/engines/internal';
import { atEndOfTurn, KernelDriver } from '@quorate/env/async';
import { type AskEffect, type AskInput, Asks } from '@quorate/patterns/actors';
import { Instant, offAbort, onAbort } from '@quorate/patterns/base';
import { partitionOf } from '@quorate/patterns/partitioning';
import {
  type CallRequest,
  type DeliverRequest,
  errorOf,
  isSuccess,
  type ReadRequest,
  type Request,
  type Respond,
  type Response,
  resultOf,
} from '../runtime/messages.ts';
import type { Scope } from '../runtime/scope.ts';
import type { Peers } from './peers.ts';

/** A request before its first attempt. */
export type Outgoing = Omit<CallRequest, 'id'> | ReadRequest | DeliverRequest;

export interface Routes {
  /** The transport id of a shard's owner. */
  ownerOf(shard: number): number | undefined;
  /** Called when a route seems out of date. */
  refresh(): void;
  /** Handles a request in this process. */
  submit(request: Request, deadline: Instant, respond: Respond): void;
}

interface Call {
  readonly request: Outgoing;
  readonly sequence: number;
  readonly deadline: Instant;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
  attempts: number;
  /** Whether an attempt may have been applied, or may still be. */
  mayHaveRun: boolean;
  isSettled: boolean;
  retry: Disposable | undefined;
  /** The next call to the same actor. */
  next: Call | undefined;
}

const PENDING_MAX = 100_000;
const RETRY_MIN_MS = 10;
const RETRY_MAX_MS = 100;

export class Caller {
  readonly #scope: Scope;
  readonly #peers: Peers;
  readonly #routes: Routes;
  readonly #id: string;
  readonly #asks: KernelDriver<AskInput<Request, Response, Call>, AskEffect<Request, Response, Call>>;
  readonly #pending = new PendingSet<Call>();
  /** The unsettled calls to each actor in sequence order, which give each request its floor. */
  readonly #byActor = new Map<string, { first: Call; last: Call }>();
  #unsent: Call[] = [];
  readonly #sendSoon: () => void;
  #sequence = 0;

  constructor(scope: Scope, peers: Peers, routes: Routes) {
    this.#scope = scope;
    this.#peers = peers;
    this.#routes = routes;
    this.#id = randomId(scope.env).slice(0, 16);
    const asks = new Asks<Request, Response, Call>({ waitingMax: Number.POSITIVE_INFINITY });
    this.#asks = new KernelDriver(scope.env, asks, (effect) => this.#execute(effect));
    // A local call waits too. A loop of calls that need no I/O would otherwise starve the event loop.
    this.#sendSoon = atEndOfTurn(scope.env, () => {
      const calls = this.#unsent;
      this.#unsent = [];
      for (const call of calls) this.#attempt(call);
    });
  }

  /** Resolves with the handler's result. */
  send(request: Outgoing, deadline: Instant, signal?: AbortSignal): Promise<unknown> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      this.#scope.stopped.throwIfAborted();
      if (this.#pending.size >= PENDING_MAX) {
        const message = `${PENDING_MAX} actor calls of this process are already pending`;
        throw new EngineError('unavailable', message, { reason: 'overloaded', outcome: 'not-applied' });
      }
      const call: Call = {
        request,
        sequence: ++this.#sequence,
        deadline,
        resolve: signal === undefined ? resolve : (result) => resolve(unsubscribed(result)),
        reject: signal === undefined ? reject : (error) => reject(unsubscribed(error)),
        attempts: 0,
        mayHaveRun: false,
        isSettled: false,
        retry: undefined,
        next: undefined,
      };
      const listener = { handleEvent: (): void => this.#fail(call, signal?.reason) };
      const unsubscribed = (value: unknown): unknown => {
        offAbort(signal, listener);
        return value;
      };
      onAbort(signal, listener);
      this.#add(call);
    });
  }

  get isIdle(): boolean {
    return this.#pending.size === 0;
  }

  /** Resolves when no call is pending. */
  drained(): Promise<void> {
    return this.#pending.emptied();
  }

  received(id: number, response: Response): void {
    this.#asks.feed({ kind: 'reply', id, reply: response });
  }

  /** Retries the requests that await a response from this process. */
  lost(node: number): void {
    this.#asks.feed({ kind: 'lost', to: String(node) });
  }

  /** Fails the calls that are still pending. */
  stop(): void {
    this.#asks.stop();
    for (const call of this.#pending) {
      const outcome = call.attempts > 0 && call.request.kind === 'call' ? 'unknown' : 'not-applied';
      this.#fail(
        call,
        new EngineError('closed', `the actors were closed before ${describe(call)} responded`, { outcome }),
      );
    }
  }

  #add(call: Call): void {
    const calls = this.#byActor.get(call.request.actor);
    if (calls === undefined) this.#byActor.set(call.request.actor, { first: call, last: call });
    else calls.last = calls.last.next = call;
    this.#pending.add(call);
    this.#unsent.push(call);
    this.#sendSoon();
  }

  #attempt(call: Call): void {
    if (call.isSettled) return;
    const { env, settings, now } = this.#scope;
    const { request, sequence, deadline, mayHaveRun } = call;
    const node = this.#routes.ownerOf(partitionOf(request.actor, settings.shards));
    call.attempts += 1;
    if (node === undefined) return this.#retry(call, 'no process owns its shard');
    if (node !== this.#peers.node && (!this.#peers.isConnected(node) || this.#peers.isCongested(node)))
      return this.#retry(call, 'its owner is unreachable');
    const timeoutMs = deadline - env.clock.monotonic();
    let message = request as Request;
    if (request.kind === 'call') {
      const { actor, method, args, key, chain, trace } = request;
      const floor = this.#byActor.get(actor)!.first.sequence;
      const id = { caller: this.#id, sequence, floor, expiresAt: now() + Math.ceil(timeoutMs), isRetry: mayHaveRun };
      message = { kind: 'call', actor, method, args, key, chain, trace, id };
    }
    this.#asks.feed({ kind: 'ask', to: String(node), message, tag: call, timeoutMs });
  }

  #execute(effect: AskEffect<Request, Response, Call>): void {
    switch (effect.kind) {
      case 'send': {
        const { id, to, message, deadline, remainingMs } = effect;
        if (Number(to) !== this.#peers.node) return this.#peers.request(Number(to), id, remainingMs, message);
        return this.#routes.submit(message, deadline, (response) => this.received(id, response));
      }
      case 'answered':
        return this.#answered(effect.tag, effect.reply);
      case 'failed': {
        const { tag: call, failure } = effect;
        call.mayHaveRun ||= failure.outcome === 'unknown';
        return this.#retry(
          call,
          failure.why === 'lost' ? 'the connection to its owner was lost' : 'its owner did not respond',
        );
      }
    }
  }

  #answered(call: Call, response: Response): void {
    if (response.kind === 'retry') {
      call.mayHaveRun ||= response.mayHaveRun;
      if (call.attempts === 1) this.#routes.refresh();
      this.#retry(call, response.why);
    } else if (response.kind === 'refused') this.#fail(call, errorOf(response.outcome, outcomeOf(call)));
    else if (!isSuccess(response.outcome)) this.#fail(call, errorOf(response.outcome, 'not-applied'));
    else if (this.#settle(call)) call.resolve(resultOf(response.outcome));
  }

  #retry(call: Call, why: string): void {
    if (call.isSettled) return;
    const { env } = this.#scope;
    const at = Instant.add(env.clock.monotonic(), Math.min(RETRY_MAX_MS, RETRY_MIN_MS * call.attempts));
    if (at < call.deadline) call.retry = env.timers.at(at, () => this.#attempt(call));
    else
      this.#fail(
        call,
        new EngineError('timed-out', `${describe(call)} timed out: ${why}`, { outcome: outcomeOf(call) }),
      );
  }

  #fail(call: Call, error: unknown): void {
    if (this.#settle(call)) call.reject(error);
  }

  /** Returns false if the call was settled before. */
  #settle(call: Call): boolean {
    if (call.isSettled) return false;
    call.isSettled = true;
    call.retry?.[Symbol.dispose]();
    const calls = this.#byActor.get(call.request.actor)!;
    while (calls.first.isSettled && calls.first.next !== undefined) calls.first = calls.first.next;
    if (calls.first.isSettled) this.#byActor.delete(call.request.actor);
    this.#pending.delete(call);
    return true;
  }
}

const describe = ({ request }: Call): string =>
  request.kind === 'deliver' ? request.actor : `${request.method}() of ${request.actor}`;

const outcomeOf = ({ request, mayHaveRun }: Call): 'unknown' | 'not-applied' =>
  mayHaveRun && request.kind !== 'read' ? 'unknown' : 'not-applied';
