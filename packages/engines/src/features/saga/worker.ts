import { sleepUnlessAborted } from '../../runtime/async/time.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { randomId } from '../../runtime/random-id.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { execute } from './execution.ts';
import type { HeldSlot } from './held-slot.ts';
import type { SagaStart } from './journal.ts';
import { type BegunEntry, type Claim, SagaJournal } from './journal.ts';
import type { SagaResult } from './results.ts';
import type { SagaDefinition } from './saga-definition.ts';

/** The number of inherited sagas that resume concurrently. */
const RESUMING_MAX = 50;
/**
 * After this time a resumed saga makes room for the next. It may wait for a service for an hour, or for a later saga.
 */
const RESUMING_MS = 2000;

type Execution<R> = Promise<SagaResult<R> | undefined>;

/**
 * Runs sagas under the lease of one slot. Unfinished sagas are recorded under the slot's number, and every write is
 * fenced by the lease. The next holder of the slot therefore finds them, and no former holder can interfere.
 */
export class SagaWorker<Tx, I, R> implements HeldSlot<Tx, I, R> {
  readonly definition: SagaDefinition<Tx, I, R>;
  readonly number: number;
  readonly lease: LockHandle<Tx>;
  readonly journal: SagaJournal<Tx, I, R>;
  readonly #executions = new Map<string, Execution<R>>();
  /** Sagas that are being started or resumed. Their `open` record precedes the journal entry, but is not obsolete. */
  readonly #opening = new Map<string, Promise<unknown>>();
  readonly #users = new Set<Promise<unknown>>();

  constructor(definition: SagaDefinition<Tx, I, R>, number: number, lease: LockHandle<Tx>) {
    this.definition = definition;
    this.number = number;
    this.lease = lease;
    this.journal = new SagaJournal(definition.context, lease, definition.limiter);
  }

  /** Whether the lease is lost or released, or its holder has been asked to stop. */
  get isStopping(): boolean {
    return this.lease.signal.aborted;
  }

  /** Releases the slot once no saga is running in it. */
  async release(): Promise<void> {
    while (this.#executions.size > 0) await Promise.allSettled(this.#executions.values());
    await this.lease[Symbol.asyncDispose]();
  }

  /** Makes `retire` wait for `work`. */
  async track<T>(work: Promise<T>): Promise<T> {
    this.#users.add(work);
    try {
      return await work;
    } finally {
      this.#users.delete(work);
    }
  }

  /** Releases the slot once all tracked work has ended. */
  async retire(): Promise<void> {
    do await Promise.allSettled(this.#users);
    while (this.#users.size > 0);
    await this.release();
  }

  /** Records a new saga. Returns its first entry, or undefined if a saga with this id exists. */
  create(id: string, start: SagaStart<I>): Promise<BegunEntry<I> | undefined> {
    return this.#open(id, () => this.#create(id, start));
  }

  /** Moves a stuck saga to this slot. See {@link SagaJournal.reopen}. */
  reopen(id: string, resume: (claim: Claim) => Promise<boolean>): Promise<boolean> {
    return this.#open(id, () => this.journal.reopen(this.#openKey(id), resume));
  }

  /** Runs a saga to its end. Returns undefined if it no longer belongs to this slot. `created` is from `create`. */
  run(id: string, created?: BegunEntry<I>): Execution<R> {
    return this.#join(id, () => execute(this, id, { created }));
  }

  /** Resumes the sagas of this slot that are not running. `onError` receives those that cannot continue. */
  async resumeAll(onError: (id: string, error: unknown) => void): Promise<void> {
    const ids = (await this.journal.list(this.#openKey(''))).values();
    const executions: Promise<unknown>[] = [];
    const resumeNext = async (): Promise<void> => {
      for (const id of ids) {
        if (this.isStopping) return;
        // A saga that this process is just starting runs in the async context of its caller.
        let hasCaller = false;
        while (!hasCaller && this.#opening.has(id)) hasCaller = await this.#opening.get(id)!.then(Boolean, () => false);
        if (hasCaller || this.#executions.has(id)) continue;
        const ended = new AbortController();
        const execution = this.#join(id, () => this.#resume(id)).catch((error: unknown) => onError(id, error));
        executions.push(execution.finally(() => ended.abort()));
        await sleepUnlessAborted(this.definition.context.env, RESUMING_MS, ended.signal);
      }
    };
    await Promise.all(Array.from({ length: RESUMING_MAX }, resumeNext));
    await Promise.all(executions);
  }

  async #resume(id: string): Execution<R> {
    // The record may have been deleted since it was listed.
    const claim = await this.journal.get<Claim>(this.#openKey(id));
    return claim && execute(this, id, { inherited: claim });
  }

  /** Calls `open` when nothing else in this slot concerns the saga. */
  async #open<T>(id: string, open: () => Promise<T>): Promise<T> {
    const other = (): Promise<unknown> | undefined => this.#executions.get(id) ?? this.#opening.get(id);
    while (other() !== undefined) await other()!.catch(() => {});
    const opening = open().finally(() => this.#opening.delete(id));
    this.#opening.set(id, opening);
    return opening;
  }

  async #create(id: string, start: SagaStart<I>): Promise<BegunEntry<I> | undefined> {
    const { journal } = this;
    const { context, keys, current, warnAfterMs, limiter } = this.definition;
    const { env, backend } = context;
    const log = keys.log(id);
    if ((await limiter.run(() => withTimeouts(env, backend.logs).read(log, 0n, 1))).length > 0) return undefined;
    // The `open` record comes first, so that every saga with a journal can be found after a crash.
    const { by = randomId(env) } = await journal.claim(this.#openKey(id));
    const begun: BegunEntry<I> = {
      kind: 'begun',
      ...start,
      token: randomId(env),
      by,
      at: env.clock.wall(),
      warnAfterMs,
      ...current,
    };
    const isAppended = await journal.append(log, 0, begun);
    // The saga may have ended, and its journal been deleted, since the caller looked for a result.
    const hasEnded = isAppended && (await journal.get(keys.ended(id))) !== undefined;
    if (hasEnded) await journal.deleteLog(log);
    if (!isAppended || hasEnded) await journal.delete(this.#openKey(id));
    return isAppended && !hasEnded ? begun : undefined;
  }

  #join(id: string, start: () => Execution<R>): Execution<R> {
    return this.#executions.getOrInsertComputed(id, () => start().finally(() => this.#executions.delete(id)));
  }

  #openKey(id: string): string {
    return this.definition.keys.open(this.number, id);
  }
}
