/** Options of `RegisterServer`, which drives a register acceptor and responds only once its writes are durable. */
import { Instant } from '../../../base/index.ts';
import type { NodeId } from '../ballot.ts';
import { DurableOutbox } from './durable-outbox.ts';
import type { CollectorResponse, RegisterResponse } from './messages.ts';
import {
  RegisterAcceptor,
  type RegisterAcceptorEffect,
  type RegisterAcceptorMessage,
  type RegisterAcceptorOptions,
  type RegisterAcceptorRestart,
  type RegisterWrite,
} from './register-acceptor.ts';

export interface RegisterServerOptions<Value> extends RegisterAcceptorOptions {
  /**
   * Makes the whole batch durable, in order. Never called concurrently. If it rejects, the server stops responding and
   * must be shut down.
   */
  readonly write: (batch: readonly RegisterWrite<Value>[]) => Promise<void>;
  readonly send: (to: NodeId, message: RegisterResponse<Value> | CollectorResponse) => void;
  readonly failed: (reason: unknown) => void;
  /** The state recovered from disk. Default: empty. */
  readonly restart?: RegisterAcceptorRestart<Value>;
}

/** Drives a `RegisterAcceptor` over an injected disk and transport. */
export class RegisterServer<Value> {
  readonly #acceptor: RegisterAcceptor<Value>;
  readonly #outbox: DurableOutbox<RegisterWrite<Value>>;
  readonly #send: RegisterServerOptions<Value>['send'];

  constructor(options: RegisterServerOptions<Value>) {
    this.#acceptor = new RegisterAcceptor<Value>(options, options.restart);
    this.#outbox = new DurableOutbox(options);
    this.#send = options.send;
  }

  /** The keys of all stored registers, including tombstones. Use them for rescans. */
  keys(): Iterable<string> {
    return this.#acceptor.records.keys();
  }

  receive(from: NodeId, message: RegisterAcceptorMessage<Value>): void {
    const out: RegisterAcceptorEffect<Value>[] = [];
    this.#acceptor.step({ kind: 'message', from, message }, Instant.of(0), out);
    for (const effect of out) {
      if (effect.kind === 'persist') this.#outbox.persist(effect.ticket, effect.write);
      else this.#outbox.send(effect.after, () => this.#send(effect.to, effect.message));
    }
  }
}
