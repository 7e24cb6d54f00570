import { runSaga, type SagaEnd, type SagaPlan, type SagaRecord } from '@quorate/patterns/transactions';
import { backoffSeconds } from '../../runtime/async/retry.ts';
import { sleepUnlessAborted } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { isTooLarge, requestedDelayMs } from '../../runtime/errors/classify.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import type { ConcurrencyLimiter } from '../../runtime/limiter/concurrency-limiter.ts';
import { randomId } from '../../runtime/random-id.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { type Begun, type Claim, encode, SagaJournal } from './journal.ts';
import { onceRecordOf, type StepNotes, stepTools } from './step-tools.ts';
import { type Edition, planOf, type Step, StrangeEdition } from './steps.ts';
import type { Suspects } from './suspects.ts';

/** How a saga ended: `completed`, `compensated` or `stuck`. */
export type SagaResult<R> = Exclude<SagaEnd<R>, { readonly kind: 'superseded' }>;

/** Results as JSON can hold them: without a value, only the name. No `results`: they are too large for one record, and the journal has them. */
export type KeptEnd<R> =
  | Exclude<SagaResult<R>, { readonly kind: 'completed' }>
  | { readonly kind: 'completed'; readonly results?: readonly (readonly [string, R?])[] };

/** Where things stand, by the name of the sagas. */
export interface SagaKeys {
  readonly open: string;
  ended(id: string): string;
  stuck(id: string): string;
  log(id: string): string;
}

export interface SagaParts<Tx, I, R> {
  readonly name: string;
  readonly context: Context<Tx>;
  readonly keys: SagaKeys;
  readonly edition: Edition;
  /** For all questions about single sagas: thousands may begin at once. */
  readonly pace: ConcurrencyLimiter;
  readonly suspects: Suspects;
  /** Ends. */
  readonly keepMs: number;
  /** The steps of a version, if they are known. */
  stepsOf(version: number): readonly Step<Tx, I, R>[] | undefined;
}

const PAUSE_MAX_MS = 300_000;
/** Sagas of one that has died, begun at once. */
const ADOPTED_MAX = 50;
/** Then one of them makes room for the next: it may wait for a service for an hour, or for a saga behind it. */
const ADOPTED_TURN_MS = 2000;

/**
 * Runs sagas under the lease of one numbered place. What is open stands under that number, and all that is written is fenced by the lease. So whoever gets the place next
 * finds what is left, and nobody else writes there any more.
 */
export class SagaWorker<Tx, I, R> {
  readonly number: number;
  readonly #parts: SagaParts<Tx, I, R>;
  readonly #held: LockHandle<Tx>;
  readonly #journal: SagaJournal<Tx, I, R>;
  readonly #running = new Map<string, Promise<SagaResult<R> | undefined>>();
  /** Open, and perhaps without a journal yet, or with one that still says stuck: not left over. */
  readonly #beginning = new Map<string, Promise<boolean>>();
  readonly #needs = new Set<Promise<unknown>>();

  constructor(parts: SagaParts<Tx, I, R>, number: number, held: LockHandle<Tx>) {
    this.number = number;
    this.#parts = parts;
    this.#held = held;
    this.#journal = new SagaJournal(parts.context.backend, parts.context.env, held, parts.pace);
  }

  /** Aborts when the place is lost, left, or to be left. */
  get signal(): AbortSignal {
    return this.#held.signal;
  }

  get isOver(): boolean {
    return this.#held.signal.aborted;
  }

  /** Gives the place back when nothing runs here any more. */
  async leave(): Promise<void> {
    while (this.#running.size > 0) await Promise.allSettled(this.#running.values());
    await this.#held[Symbol.asyncDispose]();
  }

  /** `retire` waits for that. */
  async needed<T>(work: Promise<T>): Promise<T> {
    this.#needs.add(work);
    try {
      return await work;
    } finally {
      this.#needs.delete(work);
    }
  }

  /** Leaves when nobody needs it any more. */
  async retire(): Promise<void> {
    do await Promise.allSettled(this.#needs);
    while (this.#needs.size > 0);
    await this.leave();
  }

  /** Writes down that there is this saga. False when there was one with this id. */
  begin(id: string, input: I): Promise<boolean> {
    return this.#alone(id, () => this.#begin(id, input));
  }

  /** While nothing else is done here about this saga. */
  async #alone(id: string, begin: () => Promise<boolean>): Promise<boolean> {
    const other = (): Promise<unknown> | undefined => this.#running.get(id) ?? this.#beginning.get(id);
    while (other() !== undefined) await other()!.catch(() => {});
    const beginning = begin().finally(() => this.#beginning.delete(id));
    this.#beginning.set(id, beginning);
    return beginning;
  }

  async #begin(id: string, input: I): Promise<boolean> {
    const { keys, edition, context, pace } = this.#parts;
    if ((await pace.run(() => withTimeouts(context.env, context.backend.logs).read(keys.log(id), 0n, 1))).length > 0)
      return false;
    const open = this.#open(id);
    // First, so that a saga whose beginning is in its journal is found in any case.
    const { by = randomId(context.env) } = await this.#claim(id);
    const begun: Begun<I> = { kind: 'begun', input, by, at: context.env.clock.wall(), ...edition };
    const isNew = await this.#journal.append(keys.log(id), 0, begun);
    const isEnded = isNew && (await this.#journal.get(keys.ended(id))) !== undefined;
    // Its journal was removed since this caller looked whether it had ended.
    if (isEnded) await this.#journal.remove(keys.log(id));
    if (!isNew || isEnded) await this.#journal.forget(open);
    return isNew && !isEnded;
  }

  /** Notes it as open here. What is there already counts. */
  async #claim(id: string): Promise<Claim> {
    const claim = { by: randomId(this.#parts.context.env) };
    if (await this.#journal.note(this.#open(id), claim)) return claim;
    return (await this.#claimOf(id)) ?? claim;
  }

  #claimOf(id: string): Promise<Claim | undefined> {
    return this.#journal.get(this.#open(id));
  }

  /** Takes over a saga that has no runner, if `resume` says so. That writes the claim into the journal. */
  adoptOne(id: string, resume: (claim: Claim) => Promise<boolean>): Promise<boolean> {
    return this.#alone(id, async () => {
      const earlier = await this.#claimOf(id);
      // Then that is for its runner to remove.
      if (earlier !== undefined) return resume(earlier);
      const isMine = await resume(await this.#claim(id));
      if (!isMine) await this.#journal.forget(this.#open(id));
      return isMine;
    });
  }

  get journal(): SagaJournal<Tx, I, R> {
    return this.#journal;
  }

  /** To its end. Undefined when it is not this worker's any more. */
  go(id: string): Promise<SagaResult<R> | undefined> {
    return this.#join(id, () => this.#run(id));
  }

  #join(id: string, run: () => Promise<SagaResult<R> | undefined>): Promise<SagaResult<R> | undefined> {
    const running = this.#running.get(id) ?? run().finally(() => this.#running.delete(id));
    this.#running.set(id, running);
    return running;
  }

  /** Goes on with all that is open here, and does not run. `failed`: told what cannot be gone on with. */
  async adopt(failed: (id: string, error: unknown) => void): Promise<void> {
    const ids = (await this.#journal.list(this.#open(''))).values();
    const { env } = this.#parts.context;
    const all: Promise<unknown>[] = [];
    const work = async (): Promise<void> => {
      for (const id of ids) {
        if (this.isOver) return;
        // Who has begun it runs it, in his asynchronous context.
        let hasRunner = false;
        while (!hasRunner && this.#beginning.has(id)) hasRunner = await this.#beginning.get(id)!.catch(() => false);
        if (hasRunner || this.#running.has(id)) continue;
        const ended = new AbortController();
        // Since it was listed, it may have turned out to be another's.
        const run = async (): Promise<SagaResult<R> | undefined> => {
          const claim = await this.#claimOf(id);
          return claim && this.#run(id, claim);
        };
        const going = this.#join(id, run).catch((error: unknown) => failed(id, error));
        all.push(going.finally(() => ended.abort()));
        await sleepUnlessAborted(env, ADOPTED_TURN_MS, ended.signal);
      }
    };
    await Promise.all(Array.from({ length: ADOPTED_MAX }, work));
    await Promise.all(all);
  }

  #open(id: string): string {
    return `${this.#parts.keys.open}${this.number}/${id}`;
  }

  /** `left`: by who had this place before. */
  async #run(id: string, left?: Claim): Promise<SagaResult<R> | undefined> {
    const { keys, context } = this.#parts;
    const log = keys.log(id);
    const records = await this.#journal.read(log);
    const [begun] = records;
    const runner = (records as readonly Claim[]).findLast(({ by }) => by !== undefined)?.by;
    const isOthers = left?.by !== undefined && left.by !== runner;
    // Who wrote this beginning died before he saw that it had ended.
    const isNeedless = left && !isOthers && records.length === 1 && (await this.#journal.get(keys.ended(id)));
    if (isNeedless) await this.#journal.remove(log);
    if (begun?.kind !== 'begun' || isOthers || isNeedless) {
      // It ended and its runner died before this was removed; or died before it had begun, which another may have done since.
      await this.#journal.forget(this.#open(id));
      return undefined;
    }
    // Whoever let it go on leaves this to its runner, so that it is done also when he dies.
    if (records.some(({ kind }) => kind === 'resumed')) await this.#journal.forget(keys.stuck(id));
    const survived = await this.#parts.suspects.turn(context.env, records, this.#held.signal);
    let isReplaced = false;
    const notes: StepNotes = { keys: new Set() };
    let last = records.at(-1);
    const append = async (_log: string, position: number, given: SagaRecord<I, R>): Promise<boolean> => {
      const record = withAskedPause(given, notes.error);
      [last, notes.error] = [record, undefined];
      try {
        const isWritten = await this.#journal.append(log, position, record);
        if (record.kind !== 'started') survived();
        if (isWritten) return true;
      } catch (error) {
        await this.#journal.append(log, position, insteadOf(record, error));
        isReplaced = true;
      }
      // Nobody else has written there, as when a failover has lost the last entries: so nobody else goes on with it.
      isReplaced ||= (await this.#journal.read(log)).length <= position;
      return false;
    };
    // A start that was cut off does not count, so that no pause may follow it.
    if (last?.kind === 'unknown' && last.isInterrupted === true && 'retryAfterMs' in last) {
      await sleepUnlessAborted(context.env, requestedDelayMs(last, PAUSE_MAX_MS), this.#held.signal);
      last = undefined;
    }
    const pauseMs = (starts: number): number =>
      Math.max(backoffSeconds(context.env, starts, PAUSE_MAX_MS), requestedDelayMs(last, PAUSE_MAX_MS));
    const world = {
      log: { read: async () => records, append },
      pause: (starts: number) => sleepUnlessAborted(context.env, pauseMs(starts), this.#held.signal),
      isStopping: () => this.isOver && context.shutdown.closing.aborted,
    };
    const end = await runSaga(this.planFor(id, begun as Begun<I>, notes), world, { id: log, input: begun.input });
    if (isReplaced) return this.#run(id);
    if (end.kind === 'superseded') {
      await this.#journal.forget(this.#open(id));
      return undefined;
    }
    // Whether what was started before this runner came has used `once` is not known.
    for (const each of records)
      if (each.kind === 'started') notes.keys.add(`${log}/${each.step}/${each.direction}/${each.attempt}`);
    await this.#close(id, end, notes.keys);
    return end;
  }

  /** The journal goes when all of the end is known without it, and only then. */
  async #close(id: string, end: SagaResult<R>, onceKeys: ReadonlySet<string>): Promise<void> {
    const { keys, keepMs, context, pace } = this.#parts;
    if (end.kind === 'stuck') await this.#noteStuck(id, end);
    else if (await this.#noteEnd(keys.ended(id), end)) {
      // Should either fail, the end stays for ever, which does no harm.
      const mayGo = await pace
        .run(() => this.#expireAnswers(onceKeys))
        .then(
          () => true,
          () => false,
        );
      await this.#journal.remove(keys.log(id));
      const records = withTimeouts(context.env, context.backend.records);
      if (mayGo) await pace.run(async () => records.expire?.(keys.ended(id), keepMs)).catch(() => {});
    }
    await this.#journal.forget(this.#open(id));
  }

  /** Another may have let it go on meanwhile, and it may be stuck anew: so until the note says what the journal does. */
  async #noteStuck(id: string, end: SagaResult<R>): Promise<void> {
    const [journal, { keys }] = [this.#journal, this.#parts];
    await journal.note(keys.stuck(id), end);
    for (;;) {
      const noted = await journal.get<SagaResult<R> & { kind: 'stuck' }>(keys.stuck(id));
      const last = (await journal.read(keys.log(id))).at(-1);
      const stuck = last?.kind === 'stuck' ? last : undefined;
      if (noted?.step === stuck?.step && noted?.direction === stuck?.direction) return;
      await (noted === undefined ? journal.note(keys.stuck(id), stuck) : journal.forget(keys.stuck(id)));
    }
  }

  /** Before the end does: a saga that comes under the same id must not find them. */
  async #expireAnswers(onceKeys: ReadonlySet<string>): Promise<void> {
    const { keepMs, context } = this.#parts;
    if (context.backend.records.expire === undefined) return;
    const records = withTimeouts(context.env, context.backend.records);
    for (const name of [...onceKeys].map(onceRecordOf))
      if ((await records.get(name)) !== undefined) await records.expire?.(name, keepMs);
  }

  /** False when the record is without the results. */
  async #noteEnd(key: string, end: SagaResult<R>): Promise<boolean> {
    if (end.kind !== 'completed') return this.#journal.note(key, end).then(() => true);
    const results = [...end.results].map(([name, value]) => (value === undefined ? [name] : [name, value]));
    try {
      if (await this.#journal.note(key, { ...end, results })) return true;
    } catch (error) {
      if (!isTooLarge(error, encode(results).length)) throw error;
      await this.#journal.note(key, { kind: end.kind });
    }
    // A runner before may have written either.
    const kept = await this.#journal.get<KeptEnd<R>>(key);
    return kept?.kind === 'completed' && kept.results !== undefined;
  }

  planFor(id: string, begun: Edition, notes: StepNotes = { keys: new Set() }): SagaPlan<I, R> {
    const steps = this.#parts.stepsOf(begun.version);
    const isSame = steps?.length === begun.steps.length && steps.every(({ name }, i) => name === begun.steps[i]);
    const { name, context } = this.#parts;
    if (!isSame) throw new StrangeEdition(name, id, begun);
    return planOf(steps, (key) => stepTools(context, this.#held, key, notes), { engine: context.backend.name, name });
  }
}

/** In the journal, for whoever takes over meanwhile. He waits for all of it: his clock need not be this one's. */
function withAskedPause<I, R>(
  record: SagaRecord<I, R>,
  error: unknown,
): SagaRecord<I, R> & { readonly retryAfterMs?: number } {
  const retryAfterMs =
    record.kind === 'failed' || record.kind === 'unknown' ? requestedDelayMs(error, PAUSE_MAX_MS) : 0;
  return retryAfterMs > 0 ? { ...record, retryAfterMs } : record;
}

/** A result that the engine refuses for its size counts as one that JSON cannot hold: the step was done, and will not be better the next time. */
function insteadOf<I, R>(record: SagaRecord<I, R>, error: unknown): SagaRecord<I, R> {
  const isResult = record.kind === 'done' && record.direction === 'forward';
  if (!(isResult && isTooLarge(error, encode(record).length))) throw error;
  const { step, direction } = record;
  const why = `the result of step ${step} cannot be stored: ${error.message}`;
  return { kind: 'unknown', step, direction, isFinal: true, why };
}
