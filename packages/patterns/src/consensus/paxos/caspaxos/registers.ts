/**
 * The application API for registers: `change`, `read`, `delete` and `decideOnce`. It drives `register-proposer.ts` over
 * an injected transport, disk and clock. Steps never nest, there is one timer, and writes that arrive during a disk
 * write are batched.
 */
import { assert, type RandomNumber, textKey } from '../../../base/index.ts';
import { captureResume, type Resume } from '../../../resilience/async-context.ts';
import type { Time } from '../../../resilience/world.ts';
import { firstToken } from '../../raft/follower-reads.ts';
import type { NodeId } from '../ballot.ts';
import type { RegisterConfiguration } from './configuration.ts';
import { DurableOutbox } from './durable-outbox.ts';
import type { CollectorResponse, ConfigureResponse, RegisterRequest, Tombstone } from './messages.ts';
import { RegisterProposer, restartedRegisterProposer } from './proposer/register-proposer.ts';
import { RegisterError } from './register-error.ts';
import type {
  Reach,
  RegisterProposerEffect,
  RegisterProposerInput,
  RegisterProposerOptions,
  RegisterProposerRecord,
} from './register-types.ts';

export interface RegistersOptions<Value> extends RegisterProposerOptions {
  readonly random: RandomNumber;
  readonly time: Time;
  /** The record last passed to `save`, or `newRegisterProposer(configuration)` for a new proposer. */
  readonly record: RegisterProposerRecord;
  /** Makes the record durable. Never called concurrently. If it rejects, all calls fail and the proposer must stop. */
  readonly save: (record: RegisterProposerRecord) => Promise<void>;
  /** Sends a message. The transport may lose, duplicate and reorder messages. Pass responses to `receive`. */
  readonly send: (to: NodeId, message: RegisterRequest<Value> | CollectorResponse | ConfigureResponse) => void;
}

type Ended<Value> = Extract<
  RegisterProposerEffect<Value>,
  { readonly id: number; readonly kind: 'changed' | 'value' | 'failed' }
>;

type Application<Value> = Extract<RegisterProposerEffect<Value>, { readonly kind: 'apply' }>;

type Changed<Value> = Extract<Ended<Value>, { readonly kind: 'changed' }>;

interface Call<Value> {
  /** The change function. Set only for `change` and `delete`. */
  readonly change: ((current: Value | undefined) => Value | undefined) | undefined;
  /** The exceptions that `change` threw, by round. Which round takes effect is known only later. */
  readonly thrown: Map<number, unknown>;
  /** The `apply` effects for which `change` has not been called yet. */
  readonly asked: Application<Value>[];
  /**
   * Schedules `change` in the caller's async context, rather than in that of the response or timer that triggered it.
   */
  turn: Resume<void>;
  readonly ended: (effect: Ended<Value>) => void;
  readonly closed: (reason: RegisterError) => void;
}

const NO_TURN = (): void => {};

/** Linearizable, leaderless registers (CASPaxos) with a promise-based API. */
export class Registers<Value> implements Disposable {
  readonly #options: RegistersOptions<Value>;
  readonly #proposer: RegisterProposer<Value>;
  readonly #outbox: DurableOutbox<RegisterProposerRecord>;
  readonly #calls = new Map<number, Call<Value>>();
  readonly #inputs: RegisterProposerInput<Value>[] = [];
  #isStepping = false;
  #timer: Disposable | undefined;
  #timerAt: number | undefined;
  #lastId: number;
  #closed: RegisterError | undefined;

  constructor(options: RegistersOptions<Value>) {
    this.#options = options;
    this.#lastId = firstToken(options.random);
    this.#proposer = new RegisterProposer<Value>(options, restartedRegisterProposer(options.record));
    this.#outbox = new DurableOutbox<RegisterProposerRecord>({
      // Each record is a complete state, so only the last of the batch needs saving.
      write: (batch) => options.save(batch.at(-1)!),
      failed: (reason) =>
        this.#close(new RegisterError('disk-failed', 'unknown', 'the record could not be saved', reason)),
    });
  }

  get configuration(): RegisterConfiguration {
    return this.#proposer.configuration;
  }

  /**
   * Atomically replaces the register's value with `change(current)`, and resolves with the new value. `undefined` means
   * no value.
   *
   * `change` must be synchronous and depend only on its argument. It may be called several times, of which only one
   * takes effect. It runs in the caller's async context (`AsyncLocalStorage`). If it throws, the register is unchanged
   * and the call rejects with that exception.
   *
   * @throws RegisterError for other failures. If its `outcome` is `unknown`, the change may have taken effect, or may
   * still do so.
   */
  async change(key: string, change: (current: Value | undefined) => Value | undefined): Promise<Value | undefined> {
    const name = textKey(key);
    return (await this.#call('change', (id) => ({ kind: 'change', id, key: name }), change)).value;
  }

  /** Reads the register linearizably. Takes one round trip unless a change is in progress. */
  async read(key: string): Promise<Value | undefined> {
    const name = textKey(key);
    return (await this.#call('read', (id) => ({ kind: 'read', id, key: name }))).value;
  }

  /** Deletes the register. This leaves a tombstone, which a `GarbageCollection` can erase. */
  async delete(key: string): Promise<Tombstone> {
    const name = textKey(key);
    const ended = await this.#call(
      'delete',
      (id) => ({ kind: 'change', id, key: name }),
      () => undefined,
    );
    return { key: name, ballot: (ended as Changed<Value>).ballot };
  }

  /** Sets the register if it is empty, and resolves with whichever value was set first. This is single-decree Paxos. */
  async decideOnce(key: string, value: Value): Promise<Value> {
    assert(value !== undefined, 'decideOnce needs a value other than undefined');
    return (await this.change(key, (current) => (current === undefined ? value : current)))!;
  }

  /**
   * Rewrites the current value to a quorum (for a rescan) or to all acceptors (for a collection's `sweep`). Resolves
   * with the tombstone's ballot, or undefined if the register has a value.
   */
  async rewrite(key: string, reach: Reach): Promise<Tombstone['ballot'] | undefined> {
    const name = textKey(key);
    const ended = await this.#call('rewrite', (id) => ({ kind: 'identity', id, key: name, reach }));
    const { value, ballot } = ended as Changed<Value>;
    return value === undefined ? ballot : undefined;
  }

  /** Delivers a message from an acceptor, the garbage collector or a membership change. */
  receive(from: NodeId, message: Extract<RegisterProposerInput<Value>, { readonly kind: 'message' }>['message']): void {
    this.#step({ kind: 'message', from, message });
  }

  /** Closes the proposer. Pending calls reject with the outcome `unknown`. */
  [Symbol.dispose](): void {
    this.#close(new RegisterError('closed', 'unknown', 'the proposer was closed'));
  }

  #call(
    what: string,
    input: (id: number) => RegisterProposerInput<Value>,
    change?: Call<Value>['change'],
  ): Promise<Extract<Ended<Value>, { readonly value: Value | undefined }>> {
    if (this.#closed !== undefined) return Promise.reject(this.#closed);
    this.#lastId += 1;
    const id = this.#lastId;
    return new Promise((resolve, reject) => {
      const call: Call<Value> = {
        change,
        thrown: new Map(),
        asked: [],
        turn: NO_TURN,
        closed: reject,
        ended: (effect) => {
          if (effect.kind === 'failed') reject(RegisterError.of(what, effect.reason, effect.outcome));
          else if (effect.kind === 'changed' && call.thrown.has(effect.ballot.round))
            reject(call.thrown.get(effect.ballot.round));
          else resolve(effect);
        },
      };
      this.#calls.set(id, call);
      if (change !== undefined) this.#awaitTurn(id, call);
      this.#step(input(id));
    });
  }

  #step(input: RegisterProposerInput<Value>): void {
    if (this.#closed !== undefined) return;
    this.#inputs.push(input);
    if (this.#isStepping) return;
    this.#isStepping = true;
    try {
      for (let next = this.#inputs.shift(); next !== undefined; next = this.#inputs.shift()) {
        const out: RegisterProposerEffect<Value>[] = [];
        this.#proposer.step(next, this.#options.time.clock.monotonic(), out);
        for (const effect of out) {
          this.#carryOut(effect);
          // A change function or the transport may have closed the proposer.
          if (this.#closed !== undefined) return;
        }
      }
    } finally {
      this.#isStepping = false;
    }
    this.#arm();
  }

  #carryOut(effect: RegisterProposerEffect<Value>): void {
    switch (effect.kind) {
      case 'persist':
        return this.#outbox.persist(effect.ticket, effect.record);
      case 'send':
        return this.#outbox.send(effect.after, () => this.#options.send(effect.to, effect.message));
      case 'apply': {
        const call = this.#calls.get(effect.id)!;
        call.asked.push(effect);
        return call.turn();
      }
      default: {
        const call = this.#calls.get(effect.id)!;
        this.#calls.delete(effect.id);
        call.ended(effect);
      }
    }
  }

  #awaitTurn(id: number, call: Call<Value>): void {
    call.turn = captureResume(() => {
      this.#awaitTurn(id, call);
      for (const { key, round, current } of call.asked.splice(0)) {
        // The call may have timed out, or the proposer may have been closed, since this was scheduled.
        if (this.#closed !== undefined || !this.#calls.has(id)) return;
        this.#step({ kind: 'applied', id, key, round, next: this.#apply(call, round, current) });
      }
    });
  }

  #apply({ change, thrown }: Call<Value>, round: number, current: Value | undefined): Value | undefined {
    try {
      const next = change!(current);
      const promised = next as PromiseLike<unknown> | null | undefined;
      if (typeof promised?.then !== 'function') return next;
      // Prevent an unhandled rejection from the discarded promise.
      promised.then(undefined, () => {});
      throw new TypeError(
        'a change function must return a value, not a promise, because it may be called more than once',
      );
    } catch (reason) {
      thrown.set(round, reason);
      return current;
    }
  }

  #arm(): void {
    const { deadline } = this.#proposer;
    if (deadline === this.#timerAt) return;
    this.#timer?.[Symbol.dispose]();
    this.#timerAt = deadline;
    this.#timer =
      deadline === undefined
        ? undefined
        : this.#options.time.timers.at(deadline, () => {
            this.#timerAt = undefined;
            this.#step({ kind: 'tick' });
          });
  }

  #close(reason: RegisterError): void {
    if (this.#closed !== undefined) return;
    this.#closed = reason;
    this.#timer?.[Symbol.dispose]();
    for (const call of this.#calls.values()) call.closed(reason);
  }
}
