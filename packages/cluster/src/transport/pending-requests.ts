import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { TransportError, type TransportErrorCode } from './errors.ts';

export type RequestDone = (error: Error | undefined, reply: Uint8Array | undefined) => void;

/** Maximum number of pending requests across all nodes. */
export const REQUESTS_MAX = 65_536;

/** Called when a request's deadline is reached. Returning a time in the future extends the deadline. */
export type Later = () => Instant | undefined;

interface Pending {
  readonly to: NodeId;
  deadline: Instant;
  readonly done: RequestDone;
  readonly later: Later | undefined;
}

/** Pending requests by correlation id. Each ends once: with a reply, a refusal, a lost connection or a timeout. */
export class PendingRequests {
  readonly #env: Env;
  readonly #pending: Map<number, Pending> = new Map();
  #nextId = 1;
  #timer: Disposable | undefined;
  #timerAt: Instant | undefined;

  constructor(env: Env) {
    this.#env = env;
  }

  get isFull(): boolean {
    return this.#pending.size >= REQUESTS_MAX;
  }

  /** Registers a request and returns its id. */
  add(to: NodeId, timeoutMs: number, done: RequestDone, later?: Later): number {
    const id = this.#nextId++;
    const deadline = Instant.add(this.#env.clock.monotonic(), timeoutMs);
    this.#pending.set(id, { to, deadline, done, later });
    this.#arm(deadline);
    return id;
  }

  /** Completes a request. Late replies, and replies from the wrong node, are ignored. */
  answer(from: NodeId, id: number, reply: Uint8Array): void {
    this.#take(from, id)?.done(undefined, reply);
  }

  refuse(from: NodeId, id: number, code: TransportErrorCode, message: string): void {
    this.#take(from, id)?.done(new TransportError(code, message), undefined);
  }

  /** Fails all pending requests to a node. */
  lose(to: NodeId, code: TransportErrorCode, message: string): void {
    for (const [id, pending] of this.#pending) {
      if (pending.to !== to) continue;
      this.#pending.delete(id);
      pending.done(new TransportError(code, message), undefined);
    }
  }

  stop(): void {
    this.#timer?.[Symbol.dispose]();
    const waiting = [...this.#pending.values()];
    this.#pending.clear();
    for (const { done } of waiting) done(new TransportError('connection-lost', 'this node is stopping'), undefined);
  }

  #take(from: NodeId, id: number): Pending | undefined {
    const pending = this.#pending.get(id);
    if (pending === undefined || pending.to !== from) return undefined;
    this.#pending.delete(id);
    return pending;
  }

  #arm(deadline: Instant): void {
    if (this.#timerAt !== undefined && this.#timerAt <= deadline) return;
    this.#timer?.[Symbol.dispose]();
    this.#timerAt = deadline;
    this.#timer = this.#env.timers.at(deadline, () => this.#expire());
  }

  /** Scans all requests. Timeouts are rare, and this keeps requests that are answered in time cheap. */
  #expire(): void {
    this.#timer = undefined;
    this.#timerAt = undefined;
    const now = this.#env.clock.monotonic();
    let next: Instant | undefined;
    for (const [id, pending] of this.#pending) {
      if (pending.deadline <= now) pending.deadline = pending.later?.() ?? now;
      const { to, deadline, done } = pending;
      if (deadline <= now) {
        this.#pending.delete(id);
        done(new TransportError('timed-out', `node ${to} did not answer in time`), undefined);
      } else if (next === undefined || deadline < next) next = deadline;
    }
    if (next !== undefined) this.#arm(next);
  }
}
