/**
 * Delivers the committed messages of `self.send`. Each sender has one request in flight per receiver, which keeps the
 * order. The sender removes messages when they are acknowledged. Otherwise its row becomes due, and they are resent.
 */
import { reasonOf } from '@quorate/patterns/base';
import type { DeliverRequest, SentMessage } from '../runtime/messages.ts';
import type { Scope } from '../runtime/scope.ts';
import { firstMessages, type OutboxMessage } from './record.ts';

export interface CourierOwner {
  /** The committed messages of an actor, if it is active. */
  outboxOf(sender: string): readonly OutboxMessage[];
  /** Resolves with the position of the last message that the receiver has handled. */
  deliver(request: DeliverRequest): Promise<unknown>;
  /** Resolves when the sender has committed the acknowledgement, or cannot. */
  acknowledge(sender: string, to: string, position: string): Promise<unknown>;
}

const BATCH_MAX = 100;
const BATCH_BYTES_MAX = 256 * 1024;

export class Courier {
  readonly #scope: Scope;
  readonly #owner: CourierOwner;
  /** Pairs of sender and receiver. Bounded by the caller's limit on pending requests. */
  readonly #inFlight = new Set<string>();

  constructor(scope: Scope, owner: CourierOwner) {
    this.#scope = scope;
    this.#owner = owner;
  }

  dispatch(sender: string): void {
    const outbox = this.#owner.outboxOf(sender);
    for (const first of firstMessages(outbox)) {
      const pair = `${sender}\n${first.to}`;
      if (first.isReady !== true || this.#inFlight.has(pair)) continue;
      first.isReady = false;
      this.#inFlight.add(pair);
      void this.#deliver({ kind: 'deliver', actor: first.to, sender, messages: batchFor(first.to, outbox) }).finally(
        () => {
          this.#inFlight.delete(pair);
          this.dispatch(sender);
        },
      );
    }
  }

  async #deliver(request: DeliverRequest): Promise<void> {
    const { sender, actor, messages } = request;
    try {
      const position = (await this.#owner.deliver(request)) as string;
      if (position >= messages[0]!.position) await this.#owner.acknowledge(sender, actor, position);
    } catch (error) {
      const message = `a message from ${sender} to ${actor} is not delivered yet, and will be retried: ${reasonOf(error)}`;
      if (!this.#scope.stopped.aborted) this.#scope.warn('QUORATE_ACTOR_FAILED', 'delivery', message);
    }
  }
}

function batchFor(receiver: string, outbox: readonly OutboxMessage[]): SentMessage[] {
  const batch: SentMessage[] = [];
  let sizeBytes = 0;
  for (const { to, method, args, position, context, trace } of outbox) {
    if (batch.length >= BATCH_MAX || sizeBytes >= BATCH_BYTES_MAX) break;
    if (to !== receiver) continue;
    batch.push({ method, args, position, context, trace });
    sizeBytes += args.length + (context?.length ?? 0);
  }
  return batch;
}
