/** Pairs the messages of a workflow run with the calls that wait for them. Each message ends at most one call. */
import { type WorkflowCallId, type WorkflowMessage, workflowCallKey } from './journal.ts';

type Addressed<E> = Exclude<WorkflowMessage<E>, { kind: 'cancel' }>;

interface Receiver {
  readonly id: WorkflowCallId;
}

/** Any receive with a signal's name can take it. A result is for one child call. */
const topicOf = (id: WorkflowCallId): string => (id.type === 'receive' ? `signal ${id.name}` : workflowCallKey(id));

export class WorkflowInbox<E, R extends Receiver> {
  /** The first request to cancel the run. */
  cancellation: { readonly error: E } | undefined;
  #length = 0;
  readonly #ids = new Set<string>();
  /** By position, in order. */
  readonly #unread = new Map<number, { readonly topic: string; readonly message: Addressed<E> }>();
  /** The positions that the journal mentions. A journal may be replayed before its inbox has been read. */
  readonly #consumed = new Set<number>();
  /** By topic, in the order of the calls. Invariant: no set is empty. */
  readonly #receivers = new Map<string, Set<R>>();

  add(message: WorkflowMessage<E>): void {
    const position = this.#length++;
    if (this.#ids.has(message.id)) return;
    this.#ids.add(message.id);
    if (message.kind === 'cancel') this.cancellation ??= message;
    else if (!this.#consumed.has(position)) {
      const call = message.kind === 'result' ? message.call : ({ type: 'receive', name: message.name } as const);
      this.#unread.set(position, { topic: topicOf(call), message });
    }
  }

  consume(position: number): void {
    this.#consumed.add(position);
    this.#unread.delete(position);
  }

  listen(receiver: R): void {
    const topic = topicOf(receiver.id);
    this.#receivers.set(topic, (this.#receivers.get(topic) ?? new Set<R>()).add(receiver));
  }

  forget(receiver: R): void {
    const topic = topicOf(receiver.id);
    const receivers = this.#receivers.get(topic);
    if (receivers?.delete(receiver) === true && receivers.size === 0) this.#receivers.delete(topic);
  }

  /** Returns the receiver that would get the next message for `id`. */
  firstFor(id: WorkflowCallId): R | undefined {
    const [receiver] = this.#receivers.get(topicOf(id)) ?? [];
    return receiver;
  }

  /** Consumes messages in their order, each for the oldest receiver of its topic, provided that it `isReady`. */
  *match(isReady: (receiver: R, sentAtMs: number) => boolean): Generator<readonly [R, Addressed<E>, number]> {
    for (const [position, { topic, message }] of this.#unread) {
      if (this.#receivers.size === 0) return;
      const [receiver] = this.#receivers.get(topic) ?? [];
      if (receiver === undefined || !isReady(receiver, message.atMs)) continue;
      this.forget(receiver);
      this.consume(position);
      yield [receiver, message, position];
    }
  }
}
