/**
 * The logic shared by `Lock` and `Campaign`: wait in a queue until reaching its head, or until the call is cancelled.
 */
import { type Core, CoreError } from '@quorate/cluster/core';
import type { CallContext } from '../grpc/method.ts';
import { deadlineExceeded, GrpcCode, GrpcError } from '../grpc/status.ts';
import { after, every } from '../timers.ts';
import { callOptions } from './answers.ts';
import { type Place, Places } from './places.ts';

interface Wish {
  readonly name: Uint8Array;
  /** With 0, a new lease of `OWN_LEASE_SECONDS` is granted. */
  readonly lease: number;
  readonly value: Uint8Array;
}

interface Turn {
  readonly place: Place;
  readonly lease: number;
  readonly revision: number;
}

/** The TTL of the lease granted to a caller that has none. It is renewed only while the caller waits. */
const OWN_LEASE_SECONDS = 60;

/** Tracks the calls on this member that are waiting for a lock or for leadership. */
export class Turns implements Disposable {
  readonly #core: Core;
  readonly #waiting = new Set<AbortController>();

  constructor(core: Core) {
    this.#core = core;
  }

  async wait(wish: Wish, context: CallContext): Promise<Turn> {
    const core = this.#core;
    const given = new AbortController();
    const giveUp = (): void => given.abort(deadlineExceeded());
    context.whenGone(giveUp);
    this.#waiting.add(given);
    const deadline = context.timeoutMs === undefined ? undefined : after(context.timeoutMs, giveUp);
    let renewal: NodeJS.Timeout | undefined;
    try {
      const lease = wish.lease === 0 ? await ownLease(core, context) : wish.lease;
      if (wish.lease === 0) renewal = every((OWN_LEASE_SECONDS * 1000) / 3, () => renew(core, lease));
      return await stand(core, { ...wish, lease }, given.signal);
    } finally {
      clearTimeout(deadline);
      clearInterval(renewal);
      this.#waiting.delete(given);
    }
  }

  /** Fails all waiting calls with a retryable error. Each first leaves its queue, while this member can still write. */
  [Symbol.dispose](): void {
    for (const given of this.#waiting) given.abort(new CoreError('stopped', 'this member is shutting down', { retryable: true }));
  }
}

async function ownLease(core: Core, context: CallContext): Promise<number> {
  return (await core.grantLease({ id: 0, ttlSeconds: OWN_LEASE_SECONDS }, callOptions(context))).id;
}

function renew(core: Core, lease: number): void {
  core.keepAlive(lease).catch(() => {});
}

async function stand(core: Core, { name, lease, value }: Wish, signal: AbortSignal): Promise<Turn> {
  const line = new Places(core, name);
  for (;;) {
    const place = await line.take(lease, value);
    let revision: number | undefined;
    try {
      revision = await line.turn(place, signal);
    } catch (error) {
      void line.leave(place);
      throw error;
    }
    if (signal.aborted) {
      const left = line.leave(place);
      if (signal.reason instanceof CoreError) await left;
      throw signal.reason;
    }
    if (revision !== undefined) return { place, lease, revision };
    // The entry was deleted, so queue again. If its lease has expired too, that fails with the appropriate error.
  }
}

export const plain = (message: string): GrpcError => new GrpcError(GrpcCode.unknown, message);
