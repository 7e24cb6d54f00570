/**
 * The logic shared by `Lock` and `Campaign`: wait in a queue until reaching its head, or until the call is cancelled.
 */
import { type Core, CoreError } from '@quorate/cluster/core';
import type { CallContext } from '../grpc/method.ts';
import { deadlineExceeded, GrpcCode, GrpcError } from '../grpc/status.ts';
import { after, every } from '../timers.ts';
import { callOptions } from './call-support.ts';
import { LockQueue, type QueueEntry } from './lock-queue.ts';

interface WaitRequest {
  readonly name: Uint8Array;
  /** With 0, a new lease of `OWN_LEASE_SECONDS` is granted. */
  readonly lease: number;
  readonly value: Uint8Array;
}

interface Acquisition {
  readonly entry: QueueEntry;
  readonly lease: number;
  readonly revision: number;
}

/** The TTL of the lease granted to a caller that has none. It is renewed only while the caller waits. */
const OWN_LEASE_SECONDS = 60;

/** Tracks the calls on this member that are waiting for a lock or for leadership. */
export class Waiters implements Disposable {
  readonly #core: Core;
  readonly #waiting = new Set<AbortController>();

  constructor(core: Core) {
    this.#core = core;
  }

  async wait(wanted: WaitRequest, context: CallContext): Promise<Acquisition> {
    const core = this.#core;
    const controller = new AbortController();
    const giveUp = (): void => controller.abort(deadlineExceeded());
    context.onCancel(giveUp);
    this.#waiting.add(controller);
    const deadline = context.timeoutMs === undefined ? undefined : after(context.timeoutMs, giveUp);
    let renewal: NodeJS.Timeout | undefined;
    try {
      const lease = wanted.lease === 0 ? await ownLease(core, context) : wanted.lease;
      if (wanted.lease === 0) renewal = every((OWN_LEASE_SECONDS * 1000) / 3, () => renew(core, lease));
      return await waitInQueue(core, { ...wanted, lease }, controller.signal);
    } finally {
      clearTimeout(deadline);
      clearInterval(renewal);
      this.#waiting.delete(controller);
    }
  }

  /** Fails all waiting calls with a retryable error. Each first leaves its queue, while this member can still write. */
  [Symbol.dispose](): void {
    for (const controller of this.#waiting)
      controller.abort(new CoreError('stopped', 'this member is shutting down', { retryable: true }));
  }
}

async function ownLease(core: Core, context: CallContext): Promise<number> {
  return (await core.grantLease({ id: 0, ttlSeconds: OWN_LEASE_SECONDS }, callOptions(context))).id;
}

function renew(core: Core, lease: number): void {
  core.keepAlive(lease).catch(() => {});
}

async function waitInQueue(core: Core, { name, lease, value }: WaitRequest, signal: AbortSignal): Promise<Acquisition> {
  const queue = new LockQueue(core, name);
  for (;;) {
    const entry = await queue.enqueue(lease, value);
    let revision: number | undefined;
    try {
      revision = await queue.waitUntilFirst(entry, signal);
    } catch (error) {
      void queue.leave(entry);
      throw error;
    }
    if (signal.aborted) {
      const left = queue.leave(entry);
      if (signal.reason instanceof CoreError) await left;
      throw signal.reason;
    }
    if (revision !== undefined) return { entry, lease, revision };
    // The entry was deleted, so queue again. If its lease has expired too, that fails with the appropriate error.
  }
}

export const unknownError = (message: string): GrpcError => new GrpcError(GrpcCode.unknown, message);
