/**
 * Work that is never begun twice: a record says so before it begins, with the answer for those who come should it never end. Nobody but its writer changes that record, so
 * the real answer can take its place however late, and needs no lease.
 */
import { sameBytes } from '@quorate/patterns/integrity';
import { extendExpiry } from '../../ports/extend-expiry.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError, inProgress } from '../../runtime/errors/engine-error.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { begunBy, encodeAnswer } from './answers.ts';
import { attemptsAt, mayPass, tellInTime, tellLate } from './late.ts';

const TIMEOUT_MS = 5000;
/** Some 25 looks in ten minutes. */
const LATER = 1.3;
const BETWEEN_MAX_MS = 60_000;

export class Begun<Tx> {
  readonly #context: Context<Tx>;
  readonly #held: LockHandle<Tx>;
  readonly #since: number;
  readonly #keepMs: number | undefined;
  #revision = 0n;
  /** The key may be another's from then on: attempts that were given up, and are answered late, must not set its time. */
  #isReplaced = false;
  /** The engine does so with each write. */
  #ttlApplied = false;

  constructor(context: Context<Tx>, held: LockHandle<Tx>, keepMs: number | undefined) {
    this.#context = context;
    this.#held = held;
    this.#keepMs = keepMs;
    this.#since = context.env.clock.monotonic();
  }

  /** When it rejects the work must not begin, and what may have been written is taken back. */
  async say(fingerprint: string, unfinished: string): Promise<void> {
    const { name, token } = this.#held;
    const { records } = this.#context.backend;
    const write = async (): Promise<void> => {
      const mark = encodeAnswer(fingerprint, unfinished, token);
      const { stored, revision, ttlApplied = false } = await records.put(name, mark, 0n, this.#held, this.#keepMs);
      this.#ttlApplied = ttlApplied;
      // A proxy has let a replica say that there is none.
      if (!stored && begunBy(await records.get(name)) !== token) throw inProgress(name);
      this.#revision = revision;
      await this.#expire();
    };
    const writing = write();
    try {
      await withTimeout(this.#context.env, TIMEOUT_MS, `recording the start of ${name}`, () => writing);
    } catch (error) {
      const isLate = error instanceof EngineError && error.code === 'lease-lost';
      const mayBeThere = mayPass(error) || Object(error).outcome === 'unknown' || this.#revision !== 0n;
      if (!isLate && !mayBeThere) throw error;
      this.#takeBack(writing, error as EngineError);
      const message = `${name}: the backend took longer than ttlMs to record its start`;
      throw isLate ? new EngineError('unavailable', message, { outcome: 'not-applied', cause: error }) : error;
    }
  }

  /** `answer` undefined: nothing was done. When the engine is away for as long as the lease lasts it rejects, and goes on trying. */
  end(answer: Uint8Array | undefined): Promise<void> {
    const [tell, bytes] = [this.#replacing(answer), answer?.length ?? 0];
    return tellInTime(this.#context, this.#held, tell, bytes, () => void tellLate(this.#context, tell, bytes));
  }

  /** A write of which nobody knows the outcome may show long after it was given up, as when its commit waits for a standby. So it is looked for until it does, ever more seldom. */
  #takeBack(writing: Promise<void>, error: EngineError): void {
    const isOpen = (reason: unknown): boolean => mayPass(reason) && (reason as EngineError).outcome !== 'not-applied';
    let mayCome = isOpen(error);
    const { clock } = this.#context.env;
    const since = clock.monotonic();
    let dueMs = 0;
    let look: { readonly remove: () => Promise<boolean>; readonly isAwaited: boolean } | undefined;
    void tellLate(this.#context, async () => {
      const ageMs = clock.monotonic() - since;
      if (ageMs < dueMs) throw error;
      look ??= { remove: this.#replacing(undefined), isAwaited: mayCome };
      if ((await look.remove()) || !look.isAwaited) return;
      look = undefined;
      dueMs = Math.min(LATER * ageMs, ageMs + BETWEEN_MAX_MS);
      throw error;
    });
    const written = (): Promise<void> => {
      mayCome = false;
      return tellLate(this.#context, this.#replacing(undefined));
    };
    void writing.then(written, (reason: unknown) => {
      mayCome = isOpen(reason);
    });
  }

  #replacing(answer: Uint8Array | undefined): () => Promise<boolean> {
    return attemptsAt(this.#context, this.#held.name, () => this.#replace(answer));
  }

  /** Whether there was a record. */
  async #replace(answer: Uint8Array | undefined): Promise<boolean> {
    const { name, token } = this.#held;
    const { records } = this.#context.backend;
    const isOld = this.#context.env.clock.monotonic() - this.#since > (this.#keepMs ?? Number.POSITIVE_INFINITY) / 2;
    if (isOld && !this.#ttlApplied && !this.#isReplaced)
      await extendExpiry(records, name, this.#revision, this.#keepMs!);
    let ended: Uint8Array | undefined;
    // It has another revision when an acknowledgement was lost, and on etcd when it is told to expire; none when its time was up.
    while (!(await records.put(name, answer, this.#revision, undefined, this.#keepMs)).stored) {
      const stored = await records.get(name);
      ended = begunBy(stored) === token ? undefined : stored?.value;
      if (ended !== undefined) break;
      this.#revision = stored?.revision ?? 0n;
    }
    if (answer !== undefined && sameBytes(ended ?? answer, answer)) await this.#expire();
    const wasThere = ended !== undefined || this.#revision !== 0n;
    this.#isReplaced ||= wasThere;
    return wasThere;
  }

  async #expire(): Promise<void> {
    if (this.#keepMs === undefined || this.#ttlApplied || this.#isReplaced) return;
    await this.#context.backend.records.expire!(this.#held.name, this.#keepMs);
  }
}
