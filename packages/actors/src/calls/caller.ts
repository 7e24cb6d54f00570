/**
 * The calling side. Sends each request to the owner of its actor, and retries it until its deadline while the owner
 * changes or is unreachable. A refusal, such as a full mailbox, is never retried.
 *
 * The calls to one actor form a queue. If one has to be retried, the later ones wait and are sent again behind it.
 */

import { EngineError } from '@quorate/engines';
import { PendingSet, randomId } from '@quorate/engines/internal';
import { atEndOfTurn, KernelDriver } from '@quorate/env/async';
import { type AskEffect, type AskInput, Asks } from '@quorate/patterns/actors';
import { Instant, offAbort, onAbort } from '@quorate/patterns/base';
import {
  type CallRequest,
  type DeliverRequest,
  type Done,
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
  /** The transport id of an actor's owner. */
  ownerOf(actor: string): number | undefined;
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
  phase: 'waiting' | 'sent' | 'settled';
  readonly queue: Queue;
  previous: Call | undefined;
  /** Stays set when the call is settled, so that a walk through the queue can continue. */
  next: Call | undefined;
}

/** The unsettled calls to one actor, in sequence order. A read or a delivery has a queue to itself. */
interface Queue {
  first: Call | undefined;
  last: Call | undefined;
  /** Set while calls wait for a retry. */
  pause: { readonly until: Instant; readonly timer: Disposable; readonly why: string } | undefined;
  /** The number of pauses since a call has last had its response. */
  pauses: number;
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
  readonly #queues = new Map<string, Queue>();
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
      this.#scope.pendingCalls.enter(lengthOf(request));
      const call: Call = {
        request,
        sequence: ++this.#sequence,
        deadline,
        resolve: signal === undefined ? resolve : (result) => resolve(unsubscribed(result)),
        reject: signal === undefined ? reject : (error) => reject(unsubscribed(error)),
        attempts: 0,
        mayHaveRun: false,
        phase: 'waiting',
        queue: this.#queueOf(request),
        previous: undefined,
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

  /** Sends a read with a `poll`, and resolves with the whole response. */
  poll(request: ReadRequest, deadline: Instant, signal: AbortSignal): Promise<Done> {
    return this.send(request, deadline, signal) as Promise<Done>;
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

  #queueOf({ kind, actor }: Outgoing): Queue {
    const known = kind === 'call' ? this.#queues.get(actor) : undefined;
    const queue = known ?? { first: undefined, last: undefined, pause: undefined, pauses: 0 };
    if (kind === 'call' && known === undefined) this.#queues.set(actor, queue);
    return queue;
  }

  #add(call: Call): void {
    const { queue } = call;
    call.previous = queue.last;
    if (queue.last === undefined) queue.first = call;
    else queue.last.next = call;
    queue.last = call;
    this.#pending.add(call);
    this.#unsent.push(call);
    this.#sendSoon();
  }

  #attempt(call: Call): void {
    if (call.phase !== 'waiting') return;
    const { env, now } = this.#scope;
    const { request, sequence, deadline, mayHaveRun: isRetry, queue } = call;
    if (queue.pause !== undefined) return this.#retry(call, queue.pause.why);
    const node = this.#routes.ownerOf(request.actor);
    if (node === undefined) return this.#retry(call, 'no process owns its shard');
    if (node !== this.#peers.node && (!this.#peers.isConnected(node) || this.#peers.isCongested(node)))
      return this.#retry(call, 'its owner is unreachable');
    const timeoutMs = deadline - env.clock.monotonic();
    let message = request as Request;
    if (request.kind === 'call') {
      const { actor, method, args, key, outer, chain, context, trace } = request;
      const [floor, after] = [queue.first!.sequence, call.previous?.sequence ?? 0];
      const id = { caller: this.#id, sequence, floor, after, expiresAt: now() + Math.ceil(timeoutMs), isRetry };
      message = { kind: 'call', actor, method, args, key, outer, chain, context, trace, id };
    } else if (request.kind === 'read' && request.poll === undefined) {
      const { actor, method, args, context, trace } = request;
      message = { kind: 'read', actor, method, args, context, trace, origin: `${this.#id}-${sequence}` };
    }
    call.attempts += 1;
    call.phase = 'sent';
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
    const { request, queue } = call;
    if (response.kind === 'retry') {
      call.mayHaveRun ||= response.mayHaveRun;
      if (call.attempts === 1 && call === queue.first) this.#routes.refresh();
      return this.#retry(call, response.why);
    }
    queue.pauses = 0;
    if (response.kind === 'refused') this.#fail(call, errorOf(response.outcome, outcomeOf(call)));
    else if (request.kind === 'read' && request.poll !== undefined) this.#succeed(call, response);
    else if (isSuccess(response.outcome)) this.#succeed(call, resultOf(response.outcome));
    else this.#fail(call, errorOf(response.outcome, 'not-applied'));
  }

  /** Makes the call wait for the end of its queue's pause, or fails it if that is too late. */
  #retry(call: Call, why: string): void {
    if (call.phase === 'settled') return;
    const { env } = this.#scope;
    const { queue } = call;
    const delayMs = Math.min(RETRY_MAX_MS, RETRY_MIN_MS * (queue.pauses + 1));
    const until = queue.pause?.until ?? Instant.add(env.clock.monotonic(), delayMs);
    if (until >= call.deadline) {
      const message = `${describe(call)} timed out: ${why}`;
      return this.#fail(call, new EngineError('timed-out', message, { outcome: outcomeOf(call) }));
    }
    call.phase = 'waiting';
    queue.pause ??= { until, why, timer: env.timers.at(until, () => this.#resume(queue)) };
  }

  /** Sends the waiting calls, up to the first that is still in flight. The owner would send back those behind it. */
  #resume(queue: Queue): void {
    queue.pause = undefined;
    queue.pauses += 1;
    let isBlocked = false;
    for (let call = queue.first; call !== undefined; call = call.next) {
      if (call.phase === 'sent') isBlocked = true;
      else if (isBlocked) this.#retry(call, 'an earlier call to it has not finished');
      else this.#attempt(call);
    }
  }

  #succeed(call: Call, result: unknown): void {
    if (this.#settle(call)) call.resolve(result);
  }

  #fail(call: Call, error: unknown): void {
    if (this.#settle(call)) call.reject(error);
  }

  /** Returns false if the call was settled before. */
  #settle(call: Call): boolean {
    if (call.phase === 'settled') return false;
    const { queue, previous, next, request } = call;
    call.phase = 'settled';
    call.previous = undefined;
    if (previous === undefined) queue.first = next;
    else previous.next = next;
    if (next === undefined) queue.last = previous;
    else next.previous = previous;
    if (queue.first === undefined) {
      queue.pause?.timer[Symbol.dispose]();
      if (request.kind === 'call') this.#queues.delete(request.actor);
    }
    this.#pending.delete(call);
    this.#scope.pendingCalls.leave(lengthOf(request));
    return true;
  }
}

/** If the actor is in this process, arguments often reappear in its state, its row and the request that stores it. */
const ARGUMENT_COPIES = 4;

/** The messages of a delivery are in the outbox of their sender anyway. */
const lengthOf = (request: Outgoing): number =>
  request.kind === 'deliver' ? 0 : ARGUMENT_COPIES * request.args.length;

const describe = ({ request }: Call): string =>
  request.kind === 'deliver' ? request.actor : `${request.method}() of ${request.actor}`;

const outcomeOf = ({ request, mayHaveRun }: Call): 'unknown' | 'not-applied' =>
  mayHaveRun && request.kind !== 'read' ? 'unknown' : 'not-applied';
