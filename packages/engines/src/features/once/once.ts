import { isBytes } from '@quorate/patterns/base';
import { warnOfOnly } from '../../backends/sql/pool.ts';
import { isRefusedControl } from '../../backends/sql/transaction-scope.ts';
import { type TransactionalEngine, type Transactions, undoing } from '../../ports/transactions.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError, inProgress, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import { Operation } from '../../runtime/tracing/operation.ts';
import { checkAbove, checkFunction, checkName } from '../../runtime/validation/arguments.ts';
import { warnOfLoss } from '../../runtime/validation/json.ts';
import { awaitAll, warnIfUnfinished } from '../../runtime/validation/results.ts';
import { criticalSection } from '../lock/critical-section.ts';
import type { LockOptions } from '../lock/lock.ts';
import { answerTo, encodeAnswer } from './answers.ts';
import { type Claim, checkKeep, claim, inTime, type Request, recordName } from './claims.ts';
import { timeLimit } from './time-limit.ts';

/** Options of `shared.once()`. */
export interface OnceOptions<Tx = never> {
  /** The content of the request. A later call with the same key and a different body rejects with `mismatch`. */
  readonly body?: string | Uint8Array | undefined;
  /**
   * An open transaction to run in. Roll it back if the call rejects, because it may contain part of the work. By
   * default, a backend with transactions begins and commits its own.
   */
  readonly tx?: Tx | undefined;
  /**
   * On backends without transactions, how long other calls get `in-progress` if this process crashes, in milliseconds.
   * Default 10,000.
   */
  readonly ttlMs?: number | undefined;
  /**
   * Timeout for getting a connection and for the requests before the work starts, in milliseconds. With `tx`, your
   * driver's timeouts apply instead. Default 30,000 on backends with transactions, otherwise 5,000.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Minimum time to keep the result, in milliseconds. It is deleted some time later, and the key then counts as new.
   * Calls that also set `keepMs` see the expiry immediately, except on etcd and Quorate. Unlimited by default.
   */
  readonly keepMs?: number | undefined;
}

const ONCE = new Operation('once');

/** Longer than a queue before a busy pool, shorter than anybody waits. */
const TRANSACTION_TIMEOUT_MS = 30_000;

/** The answer of `fn` for `key`, which is what JSON keeps of it, whoever asks. */
export async function once<Tx, T>(
  context: Context<Tx>,
  key: string,
  fn: (tx: Tx) => T | Promise<T>,
  options: OnceOptions<Tx>,
): Promise<T> {
  checkName(key, 'key');
  checkFunction('fn', fn);
  if (!ONCE.isObserved) return answered(context, key, fn, options);
  const call = { engine: context.backend.name, name: key, isRepeated: false };
  return ONCE.trace(call, async () => {
    let isFirst = false;
    const first = (tx: Tx): T | Promise<T> => {
      isFirst = true;
      return fn(tx);
    };
    const answer = await answered(context, key, first, options);
    call.isRepeated = !isFirst;
    return answer;
  });
}

/** The same for work that does not end in the function that begins it: gives the answer of before, or the right to find one. */
export async function beginOnce<Tx>(
  context: Context<Tx>,
  request: Request,
  options: LockOptions,
): Promise<string | Claim> {
  const key = checkName(request.key, 'key');
  if (!ONCE.isObserved) return claim(context, request, options);
  const call = { engine: context.backend.name, name: key, isRepeated: false, isPutOff: false };
  const end = ONCE.begin(call);
  const ending = async (work: Promise<void>, error?: unknown): Promise<void> => {
    work.then(() => end(error), end);
    return work;
  };
  try {
    const claimed = await claim(context, request, options);
    if (typeof claimed !== 'string')
      return {
        keep: (reply, instead) => ending(claimed.keep(reply, instead)),
        drop(error) {
          call.isPutOff = error === undefined;
          return ending(claimed.drop(), error);
        },
      };
    call.isRepeated = true;
    end();
    return claimed;
  } catch (error) {
    end(error);
    throw error;
  }
}

async function answered<Tx, T>(
  context: Context<Tx>,
  key: string,
  fn: (tx: Tx) => T | Promise<T>,
  { body, tx, ttlMs, timeoutMs, keepMs }: OnceOptions<Tx>,
): Promise<T> {
  const { backend } = context;
  checkKeep(backend, keepMs);
  if (timeoutMs !== undefined) checkAbove('timeoutMs', timeoutMs, 0);
  const { transactions } = backend as TransactionalEngine<Tx>;
  const fingerprint = body === undefined ? '' : fingerprintOf([checkBody(body)]);
  if (transactions !== undefined) {
    const within = (joined: Tx, isNew: boolean, begin: (tx: Tx) => unknown): Promise<string> =>
      onceWithin({ context, transactions, tx: joined, isNew }, key, fingerprint, begin, keepMs);
    if (tx !== undefined) return answerIn<T>(key, await aloneIn(backend, tx, key, () => within(tx, false, fn)));
    if (transactions.client !== undefined) warnOfOnly(transactions.client, context.holdings);
    const limit = timeLimit(context.env, timeoutMs ?? TRANSACTION_TIMEOUT_MS, key);
    const first = (own: Tx): T | Promise<T> => {
      limit.end();
      return fn(own);
    };
    const run = async (): Promise<string> => {
      try {
        return await transactions.run(async (own) => {
          limit.check();
          return within(own, true, first);
        });
      } finally {
        limit.end();
      }
    };
    return answerIn<T>(key, await Promise.race([run(), limit.reached]));
  }
  if (tx !== undefined)
    throw new EngineError('unsupported', `${backend.name} does not support transactions: remove the tx option`);
  const lockOptions = { ...(ttlMs !== undefined && { ttlMs }), ...(timeoutMs !== undefined && { timeoutMs }) };
  const claimed = await claim(context, { key, fingerprint, keepMs }, lockOptions);
  if (typeof claimed === 'string') return answerIn<T>(key, claimed);
  let answer: T;
  try {
    answer = await criticalSection(context, async () => awaitAll(await fn(undefined as Tx)))(claimed.lease);
  } catch (error) {
    await claimed.drop();
    throw error;
  }
  return answerIn<T>(key, await kept(backend, claimed, key, answer));
}

/** The keys that are in progress, by engine and transaction: a server lets a transaction claim again what it has. */
const begun = new WeakMap<object, WeakMap<object, Set<string>>>();

async function aloneIn(backend: object, tx: unknown, key: string, work: () => Promise<string>): Promise<string> {
  // What is no transaction is refused by the work.
  if (Object(tx) !== tx) return work();
  const byTx = begun.get(backend) ?? new WeakMap<object, Set<string>>();
  const keys = byTx.get(tx as object) ?? new Set();
  if (keys.has(key)) throw inProgress(key);
  begun.set(backend, byTx.set(tx as object, keys.add(key)));
  try {
    return await work();
  } finally {
    keys.delete(key);
  }
}

/** The work is done, and must not be done again because its answer cannot be kept. */
async function kept(backend: object, claimed: Claim, key: string, answer: unknown): Promise<string> {
  let reply = UNKEPT;
  try {
    try {
      reply = textOf(backend, key, answer);
    } finally {
      await claimed.keep(reply, UNKEPT);
    }
    return reply;
  } catch (error) {
    if (!(error instanceof EngineError)) throw error;
    throw new EngineError(error.code, error.message, { reason: error.reason, outcome: 'applied', cause: error });
  }
}

interface Within<Tx> {
  readonly context: Context<Tx>;
  readonly transactions: Transactions<Tx>;
  readonly tx: Tx;
  /** Begun for this. */
  readonly isNew: boolean;
}

async function onceWithin<Tx>(
  { context: { backend, env }, transactions, tx, isNew }: Within<Tx>,
  key: string,
  fingerprint: string,
  fn: (tx: Tx) => unknown,
  keepMs: number | undefined,
): Promise<string> {
  const name = recordName(key);
  const records = backend.joined!.records(tx);
  const isMine = await transactions.claim(tx, name);
  const claimed = { isMine, isNew };
  // Also when somebody has it: it may be one who is being given the answer of before.
  const found =
    transactions.find?.(tx, name, claimed) ?? inTime(records, name, keepMs, isMine ? 'removeIfOver' : 'isOver');
  const before = answerTo(key, fingerprint, await found);
  if (before !== undefined) {
    await transactions.confirm?.(tx, name);
    return before;
  }
  if (!isMine) throw inProgress(key);
  const latest = answerTo(key, fingerprint, await transactions.latest?.(tx, name, isNew));
  if (latest !== undefined) return latest;
  const pinned = isNew ? undefined : await transactions.pin?.(tx, name, claimed);
  let reply: string;
  try {
    reply = textOf(backend, key, await awaitAll(await fn(tx)));
    const answer = encodeAnswer(fingerprint, reply);
    const adding = isNew ? transactions.add?.(tx, name, answer) : pinned?.add(answer);
    const isStored = await (adding ?? records.put(name, answer, 0n).then(({ stored }) => stored)).catch(
      endedItself(key),
    );
    if (!isStored)
      throw invalid(
        `${key} was completed from inside its own work: use a different key there; if the work changes search_path, set { schema }`,
      );
  } catch (error) {
    if (pinned?.drop !== undefined) await undoing(env, () => pinned.drop!());
    throw error;
  }
  if (keepMs !== undefined) await records.expire!(name, keepMs);
  return reply;
}

/** The transaction was open when the work began. Whether that was kept or given up is not known here. */
const endedItself =
  (key: string) =>
  (error: unknown): never => {
    if (!(error instanceof EngineError) || error.code !== 'invalid-argument' || isRefusedControl(error)) throw error;
    const message = `the work for ${key} ended its transaction, so its result was not stored: remove commit and rollback, throw to roll back, and do not swallow errors such as a deadlock`;
    throw new EngineError('invalid-argument', message, { outcome: 'unknown', cause: error });
  };

function checkBody(body: unknown): unknown {
  if (typeof body !== 'string' && !isBytes(body)) throw invalid(`body must be a string or bytes, not ${shown(body)}`);
  return body;
}

function textOf(backend: object, key: string, answer: unknown): string {
  warnIfUnfinished('the work of once()', answer);
  try {
    // Of undefined it makes nothing.
    const text = JSON.stringify(answer) ?? '';
    warnOfLoss(backend, `the result of ${key}`, answer, text);
    return text;
  } catch (cause) {
    const message = `the result of ${key} cannot be stored, because it is not JSON-serialisable: ${(cause as Error).message}`;
    throw new EngineError('invalid-argument', message, { cause });
  }
}

/** In place of an answer; no JSON. */
const UNKEPT = 'unkept';

function answerIn<T>(key: string, reply: string): T {
  if (reply === UNKEPT) {
    const message = `${key} completed, but its result could not be stored: it was too large or not JSON-serialisable`;
    throw new EngineError('refused', message, { outcome: 'applied' });
  }
  return (reply === '' ? undefined : JSON.parse(reply)) as T;
}
