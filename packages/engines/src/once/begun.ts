/**
 * Work that is never begun twice: a record says so before it begins, with the answer for those who come should it never end. Nobody but its writer changes that record, so
 * the real answer can take its place however late, and needs no lease.
 */
import { EngineError } from '../engine-error.ts';
import type { Held } from '../lock/held.ts';
import type { Place } from '../lock/lock.ts';
import { limited, pause } from '../world.ts';
import { begunBy, encodeAnswer } from './answers.ts';
import { againMs, mayPass, tellLate } from './late.ts';

const TIMEOUT_MS = 5000;

export class Begun<Tx> {
  readonly #place: Place<Tx>;
  readonly #held: Held<Tx>;
  readonly #keepMs: number | undefined;
  #revision = 0n;

  constructor(place: Place<Tx>, held: Held<Tx>, keepMs: number | undefined) {
    this.#place = place;
    this.#held = held;
    this.#keepMs = keepMs;
  }

  /** When it rejects the work must not begin, and what may have been written is taken back. */
  async say(fingerprint: string, unfinished: string): Promise<void> {
    const { name, token } = this.#held;
    const { records } = this.#place.engine;
    const write = async (): Promise<void> => {
      const mark = encodeAnswer(fingerprint, unfinished, token);
      this.#revision = (await records.put(name, mark, 0n, this.#held)).revision;
      if (this.#keepMs !== undefined) await records.expire!(name, this.#keepMs);
    };
    const writing = write();
    try {
      await this.#ask(() => writing);
    } catch (error) {
      const isLate = error instanceof EngineError && error.code === 'lease-lost';
      if (!isLate && !mayPass(error)) throw error;
      const takeBack = (): Promise<void> => this.#later(undefined);
      // At once, for it may never be answered; and when it is, for a server that stalls shows it only then.
      if ((error as EngineError).code === 'timed-out') void takeBack();
      void writing.then(takeBack, takeBack);
      const message = `${name}: the engine has taken longer than ttlMs to begin it`;
      throw isLate ? new EngineError('unavailable', message, { outcome: 'not-applied', cause: error }) : error;
    }
  }

  /** `answer` undefined: nothing was done. When the engine is away for as long as the lease lasts it rejects, and goes on trying. */
  async end(answer: Uint8Array | undefined): Promise<void> {
    for (let attempt = 0; ; attempt++) {
      try {
        return await this.#ask(() => this.#replace(answer));
      } catch (error) {
        if (!mayPass(error)) throw error;
        if (this.#held.signal.aborted) {
          void this.#later(answer);
          throw error;
        }
      }
      await pause(this.#place.env, againMs(attempt));
    }
  }

  #later(answer: Uint8Array | undefined): Promise<void> {
    return tellLate(this.#place, () => this.#ask(() => this.#replace(answer)));
  }

  async #replace(answer: Uint8Array | undefined): Promise<void> {
    const { name, token } = this.#held;
    const { records } = this.#place.engine;
    // It has another revision when an acknowledgement was lost, and on etcd when it is told to expire; none when its time was up.
    while (!(await records.put(name, answer, this.#revision)).stored) {
      const stored = await records.get(name);
      if (stored !== undefined && begunBy(stored) !== token) break;
      this.#revision = stored?.revision ?? 0n;
    }
    if (answer !== undefined && this.#keepMs !== undefined) await records.expire!(name, this.#keepMs);
  }

  #ask(question: () => Promise<void>): Promise<void> {
    return limited(this.#place.env, TIMEOUT_MS, `keeping the answer of ${this.#held.name}`, question);
  }
}
