/** Keys for work that outlives one function call, such as an HTTP request behind the idempotency middleware. */
import type { Transactions } from '../../ports/transactions.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError, inProgress, messageOf } from '../../runtime/errors/engine-error.ts';
import { REQUEST_TIMEOUT_MS, withTimeouts } from '../../runtime/intercept.ts';
import { checkName } from '../../runtime/validation/arguments.ts';
import type { Warnings } from '../../runtime/warnings.ts';
import { holderOf } from '../lock/holder.ts';
import { Lock } from '../lock/lock.ts';
import { type Claim, claimKey, type KeyRequest } from './claims.ts';
import { ONCE } from './once.ts';
import { OpenWork } from './open-work.ts';
import { recordName } from './record.ts';
import { type Retention, retentionFor } from './retention.ts';
import type { Completion } from './store-result.ts';
import {
  type OwnTransaction,
  onceWithin,
  refuseIfRunning,
  type TransactionResult,
  withTransaction,
} from './transactional.ts';

/** Covers the retry schedules of common clients and webhook senders, which last up to three days. */
const DEFAULT_KEEP_MS = 7 * 86_400_000;
/** After the backend has refused the default expiry, records are stored without one for this long. */
const EXPIRY_RETRY_MS = 60_000;

/** A claim whose work shares a transaction with its record. `keep` commits, and `drop` rolls back. */
export interface TransactionClaim<Tx> extends Claim {
  readonly tx: Tx;
  /** Calls the application's code, so that the transactions which it opens count as nested. */
  run<T>(callback: () => T): T;
}

type Body<Tx> = (transaction: OwnTransaction<Tx>, work: () => Promise<Completion>) => Promise<TransactionResult>;

export class RequestKeys<Tx> {
  readonly #context: Context<Tx>;
  #expiryRefusedAt = Number.NEGATIVE_INFINITY;

  constructor(context: Context<Tx>) {
    this.#context = context;
  }

  get warnings(): Warnings {
    return this.#context.warnings;
  }

  /** The retention for a `keepMs` option of the middleware, which has a default. */
  retention(keepMs: number | undefined): Retention | undefined {
    const { backend, env, warnings } = this.#context;
    if (keepMs !== undefined) return retentionFor(backend, keepMs);
    const warn = (why: string): undefined => {
      const message = `stored responses do not expire, because ${why}. Set keepMs: Infinity if that is intended`;
      warnings.once('QUORATE_IDEMPOTENCY', message, { key: 'no expiry' });
    };
    if (backend.records.expire === undefined) return warn(`${backend.name} does not support expiry`);
    if (env.clock.monotonic() - this.#expiryRefusedAt < EXPIRY_RETRY_MS) return undefined;
    const onRefused = (error: unknown): void => {
      this.#expiryRefusedAt = env.clock.monotonic();
      warn(`the backend refused to set their expiry: ${messageOf(error)}`);
    };
    return { keepMs: DEFAULT_KEEP_MS, onRefused };
  }

  /** Returns the stored reply, or a claim that a lease protects. Rejects with `in-progress` or `mismatch`. */
  claim(request: KeyRequest, ttlMs: number | undefined): Promise<string | Claim> {
    return this.#observe(request.key, async () => {
      const claim = await claimKey(this.#context, request, ttlMs === undefined ? {} : { ttlMs });
      return typeof claim === 'string' ? claim : { keep: claim.keep, drop: claim.drop };
    });
  }

  /** Like `claim`, in a new transaction. A crash or a rollback leaves no trace of the key. */
  claimInTransaction(request: KeyRequest): Promise<string | TransactionClaim<Tx>> {
    const context = this.#context;
    const { key } = request;
    const name = recordName(key);
    const { running } = context.state(OpenWork);
    return this.#observe(key, async () => {
      await refuseIfRunning(context, key);
      const begun = await this.#begin(key, ({ tx }, work) =>
        onceWithin(context, this.transactions(), { tx, isNew: true }, request, () => {
          running.add(name);
          return work().finally(() => running.delete(name));
        }),
      );
      if ('tx' in begun) return begun;
      // The marker of an instance that does not use transactions, as during a deployment that enables them.
      const holder = () => holderOf(context.backend.leases, name);
      const isRunning =
        begun.startedBy !== undefined &&
        begun.startedBy === (await withTimeout(context.env, REQUEST_TIMEOUT_MS, `request for ${name}`, holder));
      if (isRunning) throw inProgress(key);
      return begun.reply;
    });
  }

  /** Begins a transaction for a request without a key. Its `keep` commits without storing anything. */
  beginWithoutKey(): Promise<TransactionClaim<Tx>> {
    return this.#track<TransactionClaim<Tx>, never>(
      this.#begin('request', (_, work) => work()) as Promise<TransactionClaim<Tx>>,
    );
  }

  /** Throws `unsupported` if the backend has no transactions. */
  transactions(): Transactions<Tx> {
    const { name, transactions, syncTransactions } = this.#context.backend;
    if (transactions !== undefined) return transactions;
    const message =
      syncTransactions === undefined
        ? `${name} does not support transactions: remove the transaction option`
        : `transactions on ${name} are synchronous, so one cannot span a request: remove the transaction option, and use shared.within(db).once() in the handler`;
    throw new EngineError('unsupported', message);
  }

  /** Deletes the record of a key, and returns whether it had one. Rejects with `in-progress` while its work runs. */
  async clear(key: string): Promise<boolean> {
    const context = this.#context;
    const name = recordName(checkName(key, 'key'));
    const records = withTimeouts(context.env, context.backend.records);
    await refuseIfRunning(context, key);
    // Look first, because on some backends a lease leaves a row behind.
    if ((await records.get(name)) === undefined) return false;
    await using held = await new Lock(context, name, {}).tryAcquire();
    if (held === undefined) throw inProgress(key);
    const stored = await records.get(name, held);
    if (stored === undefined) return false;
    if ((await records.put(name, undefined, stored.revision, held)).stored) return true;
    // The client may have resent the deletion. Otherwise a late result has just arrived, which the caller should see.
    if ((await records.get(name, held)) === undefined) return true;
    throw inProgress(key);
  }

  /** Turns a transaction's callback inside out: when `body` calls `work`, this resolves to a claim that ends it. */
  async #begin(key: string, body: Body<Tx>): Promise<TransactionResult | TransactionClaim<Tx>> {
    const context = this.#context;
    if (context.shutdown.closing.aborted) await context.shutdown.refuse();
    return new Promise((resolve, reject) => {
      const workIn = ({ tx, start }: OwnTransaction<Tx>): Promise<Completion> =>
        new Promise((complete, rollBack) => {
          start(() => {});
          resolve({
            tx,
            run: start,
            async keep(reply, fallback) {
              complete({ reply, fallback });
              await ended;
            },
            async drop(error) {
              rollBack(error ?? new Error('the request was rolled back'));
              await ended.catch(() => {});
            },
          });
        });
      const ended = context
        .state(OpenWork)
        .track(
          withTransaction(context, this.transactions(), key, undefined, (transaction) =>
            body(transaction, () => workIn(transaction)),
          ),
        );
      ended.then(resolve, reject);
    });
  }

  /** Makes `close({ requestsMs })` wait until the claim has ended. */
  async #track<C extends Claim, R extends string>(claiming: Promise<C | R>): Promise<C | R> {
    const { requests } = this.#context.state(OpenWork);
    const untrack = (): boolean => requests.delete(claiming);
    requests.add(claiming);
    claiming.then((claim) => typeof claim === 'string' && untrack(), untrack);
    const claim = await claiming;
    if (typeof claim === 'string') return claim;
    const ends: Claim = {
      keep: (reply, instead) => claim.keep(reply, instead).finally(untrack),
      drop: (error) => claim.drop(error).finally(untrack),
    };
    return { ...claim, ...ends };
  }

  /** Tracks a claim, and publishes it on the tracing channel of `once`. */
  async #observe<C extends Claim>(key: string, begin: () => Promise<string | C>): Promise<string | C> {
    checkName(key, 'key');
    if (!ONCE.isObserved) return this.#track<C, string>(begin());
    const call = { engine: this.#context.backend.name, name: key, isRepeated: false, isPutOff: false };
    const endTrace = ONCE.begin(call);
    const traced = (ending: Promise<void>, error?: unknown): Promise<void> => {
      ending.then(() => endTrace(error), endTrace);
      return ending;
    };
    const claim = await this.#track<C, string>(begin()).catch((error: unknown) => {
      endTrace(error);
      throw error;
    });
    if (typeof claim === 'string') {
      call.isRepeated = true;
      endTrace();
      return claim;
    }
    const ends: Claim = {
      keep: (reply, instead) => traced(claim.keep(reply, instead)),
      drop(error) {
        call.isPutOff = error === undefined;
        return traced(claim.drop(), error);
      },
    };
    return { ...claim, ...ends };
  }
}
