/** Who does the work for a key, where that is no transaction of the engine: a lease says that it is in progress, and a record under that lease keeps the answer. */
import { sameBytes } from '@quorate/patterns/integrity';
import type { Backend, Fence, RecordStore, StoredRecord } from '../../ports/backend.ts';
import type { PutResult } from '../../ports/put-result.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { isDenied } from '../../runtime/errors/classify.ts';
import { EngineError, inProgress } from '../../runtime/errors/engine-error.ts';
import type { ConcurrencyLimiter } from '../../runtime/limiter/concurrency-limiter.ts';
import { checkAbove } from '../../runtime/validation/arguments.ts';
import { holderOf } from '../lock/holder.ts';
import { Lock, type LockOptions } from '../lock/lock.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { answerTo, begunBy, encodeAnswer } from './answers.ts';
import { Begun } from './begun.ts';
import { attemptsAt, tellInTime, tellLate } from './late.ts';

/** For an answer to be kept, unless its lease is longer. An engine that is full renews the lease, and takes no answer. */
const KEEPING_MS = 10_000;
const TIMEOUT_MS = 5000;

/** What one process knows by itself, by name, when the engine has been away for longer than a lease lasts. */
interface Own {
  readonly atWork: Set<string>;
  /** Done, but the engine is still to hear the answer: until then that of another may come first. */
  readonly untold: Set<string>;
}

const owns = new WeakMap<object, Own>();

function ownOf<Tx>({ shutdown }: Context<Tx>): Own {
  if (!owns.has(shutdown)) owns.set(shutdown, { atWork: new Set(), untold: new Set() });
  return owns.get(shutdown)!;
}

/** Records and leases of keys begin so. */
export const recordName = (key: string): string => `once/${key}`;

export interface Claim {
  /** Under which the work is done, for who may have to wait before it begins. */
  readonly lease?: { readonly signal: AbortSignal };
  /**
   * The work is done: whoever comes with the key from now on gets this, or `instead` when the engine refuses to keep it, as it is too large. Rejects with that refusal.
   */
  keep(reply: string, instead?: string): Promise<void>;
  /** It had no effect: the next one with the key does it. `error`: what it failed with; without one, it was only put off. */
  drop(error?: unknown): Promise<void>;
}

/** Before anything is done. */
export function checkKeep<Tx>({ name, records }: Backend<Tx>, keepMs: number | undefined): void {
  if (keepMs === undefined) return;
  checkAbove('keepMs', keepMs, 0);
  if (records.expire === undefined)
    throw new EngineError('unsupported', `${name} does not support expiry of stored results: remove keepMs`);
}

/**
 * What is kept, unless its time is up: the engine may not have removed it yet. Only who keeps answers for a time asks for that, so that the others need no second question.
 */
export async function inTime(
  records: RecordStore,
  name: string,
  keepMs: number | undefined,
  ask: 'removeIfOver' | 'isOver' = 'removeIfOver',
  after?: Fence,
): Promise<StoredRecord | undefined> {
  const stored = await records.get(name, after);
  if (stored === undefined || keepMs === undefined || records[ask] === undefined) return stored;
  // If it is not, another may just have removed what was read.
  return (await records[ask](name)) ? undefined : records.get(name);
}

export interface Request {
  readonly key: string;
  readonly fingerprint: string;
  readonly keepMs?: number | undefined;
  /** The answer for all who come after the work was begun and has not ended. Without it, the next one begins it again. */
  readonly unfinished?: string | undefined;
}

/** As long as `once` waits for a connection. */
const TURN_MS = 30_000;

type Claimed<Tx> = string | (Claim & { readonly lease: LockHandle<Tx> });

/** The answer of before, or the right to do the work. Rejects with `in-progress` or `mismatch`. */
export function claim<Tx>(context: Context<Tx>, request: Request, options?: LockOptions): Promise<Claimed<Tx>> {
  const pace = context.limiters.pool('claim');
  return pace === undefined ? claimNow(context, request, options) : claimInTurn(pace, context, request, options);
}

/** Were a burst to ask a pool all at once, each second question would time out behind all first ones, and renewals with them. */
async function claimInTurn<Tx>(
  pace: ConcurrencyLimiter,
  context: Context<Tx>,
  request: Request,
  options?: LockOptions,
): Promise<Claimed<Tx>> {
  const { clock } = context.env;
  const since = clock.monotonic();
  let hasBegun = false;
  const begin = async (): Promise<Claimed<Tx> | undefined> => {
    hasBegun = clock.monotonic() - since <= (options?.timeoutMs ?? TURN_MS);
    return hasBegun ? claimNow(context, request, options) : undefined;
  };
  // Who waits gets the time-out of another, which names the key of that one.
  const claimed = await pace.run(begin).catch((error: unknown) => (hasBegun ? Promise.reject(error) : undefined));
  if (claimed !== undefined) return claimed;
  const message = `${request.key} timed out in the queue behind other keys: the server is not responding, or the pool is too small`;
  throw new EngineError('timed-out', message, { outcome: 'not-applied' });
}

async function claimNow<Tx>(context: Context<Tx>, request: Request, options?: LockOptions): Promise<Claimed<Tx>> {
  const { key, fingerprint, keepMs, unfinished } = request;
  checkKeep(context.backend, keepMs);
  const { records } = context.backend;
  const name = recordName(key);
  const { atWork, untold } = ownOf(context);
  const limitMs = options?.timeoutMs ?? TIMEOUT_MS;
  /** `held`: with it, nobody can be at work any more. */
  const known = async (held?: Fence): Promise<string | undefined> => {
    const stored = await withTimeout(context.env, limitMs, `reading the result of ${key}`, () =>
      inTime(records, name, keepMs, 'removeIfOver', held),
    );
    const reply = answerTo(key, fingerprint, stored);
    return held !== undefined || begunBy(stored) === undefined ? reply : undefined;
  };
  const before = await known();
  if (before !== undefined) return before;
  if (atWork.has(name) || untold.has(name)) {
    await context.shutdown.throttleRefusal();
    throw inProgress(key);
  }
  const held = await new Lock(context, name, options).tryAcquire();
  let isMine = false;
  try {
    // It may have been done between the question and the lease.
    const reply = await known(held);
    if (reply !== undefined) return reply;
    if (held === undefined) throw inProgress(key);
    const begun = unfinished === undefined ? undefined : new Begun(context, held, keepMs);
    await begun?.say(fingerprint, unfinished!);
    isMine = true;
    atWork.add(name);
    const claimed = claimOf(held, fingerprint, async (answer) => {
      try {
        if (begun !== undefined) await begun.end(answer);
        else if (answer !== undefined) await keep(context, held, answer, keepMs);
      } finally {
        atWork.delete(name);
      }
    });
    return { ...impatient(context, key, claimed, Math.max(KEEPING_MS, options?.ttlMs ?? 0)), lease: held };
  } finally {
    if (!isMine) await held?.[Symbol.asyncDispose]();
  }
}

/** Its caller waits no longer than that. The engine is asked on, and meanwhile the key is in progress. */
function impatient<Tx>({ env }: Context<Tx>, key: string, claimed: Claim, limitMs: number): Claim {
  const waited = (end: () => Promise<void>): Promise<void> =>
    withTimeout(
      env,
      limitMs,
      `storing the result of ${key}`,
      end,
      'the backend is full or unreachable, or this process was paused; retrying in the background',
    );
  return {
    keep: (reply, instead) => waited(() => claimed.keep(reply, instead)),
    drop: () => waited(() => claimed.drop()),
  };
}

/** `end`: stores the answer, or that there is none. */
function claimOf<Tx>(held: LockHandle<Tx>, fingerprint: string, end: (answer?: Uint8Array) => Promise<void>): Claim {
  return {
    async keep(reply, instead) {
      let answer: Uint8Array | undefined;
      try {
        answer = encodeAnswer(fingerprint, reply);
        await end(answer);
      } catch (error) {
        if (instead === undefined || held.hasEnded || isDenied(error, answer?.length)) throw error;
        await end(encodeAnswer(fingerprint, instead));
        throw error;
      } finally {
        await held[Symbol.asyncDispose]();
      }
    },
    drop: () => end().finally(() => held[Symbol.asyncDispose]()),
  };
}

/** The work is done and will not be undone, so this goes on as long as the lease lasts, also when `close` has asked to stop. */
async function keep<Tx>(
  context: Context<Tx>,
  held: LockHandle<Tx>,
  answer: Uint8Array,
  keepMs: number | undefined,
): Promise<void> {
  const { backend } = context;
  let isKept = false;
  const put = async (): Promise<void> => {
    const write = (under?: Fence): Promise<PutResult> => backend.records.put(held.name, answer, 0n, under, keepMs);
    const { stored, ttlApplied } = await write(held).catch(async (error: unknown) => {
      if (!(error instanceof EngineError && error.code === 'lease-lost')) throw error;
      // Unless another is at the work by now, the next one shall hear that it is done.
      const isFree = (await holderOf(backend.leases, held.name)) === 'nobody';
      if (!isFree) throw error;
      return write();
    });
    // What is there already is this one, whose acknowledgement was lost, or that of who had the lease before.
    const found = stored ? answer : (await backend.records.get(held.name))?.value;
    // Its `keepMs` has ended meanwhile.
    if (found === undefined && keepMs !== undefined) return;
    if (found === undefined || !sameBytes(found, answer))
      throw new EngineError(
        'lease-lost',
        `${held.name} was also run by another caller, whose result was stored: call again to get it`,
      );
    // An attempt that was given up may come here when the key has a later answer, with another time.
    if (keepMs !== undefined && !ttlApplied && !isKept) await backend.records.expire!(held.name, keepMs);
    isKept = true;
  };
  const tell = attemptsAt(context, held.name, put);
  await tellInTime(context, held, tell, answer.length, () => {
    const { untold } = ownOf(context);
    untold.add(held.name);
    void tellLate(context, tell, answer.length).then(() => untold.delete(held.name));
  });
}
