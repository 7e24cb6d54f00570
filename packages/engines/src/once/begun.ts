/**
 * Work that is never begun twice: a record says so before it begins, with the answer for those who come should it never end. Nobody but its writer changes that record, so
 * the real answer can take its place however late, and needs no lease.
 */
import type { Held } from '../lock/held.ts';
import type { Place } from '../lock/lock.ts';
import { limited, pause } from '../world.ts';
import { begunBy, encodeAnswer } from './answers.ts';
import { mayPass, tellLate } from './late.ts';

const TIMEOUT_MS = 5000;
const AGAIN_MS = 50;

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
    try {
      await this.#ask(async () => {
        this.#revision = (
          await records.put(name, encodeAnswer(fingerprint, unfinished, token), 0n, this.#held)
        ).revision;
        if (this.#keepMs !== undefined) await records.expire!(name, this.#keepMs);
      });
    } catch (error) {
      if (mayPass(error)) void this.#later(undefined);
      throw error;
    }
  }

  /** `answer` undefined: nothing was done. When the engine is away for as long as the lease lasts it rejects, and goes on trying. */
  async end(answer: Uint8Array | undefined): Promise<void> {
    for (;;) {
      try {
        return await this.#ask(() => this.#replace(answer));
      } catch (error) {
        if (!mayPass(error)) throw error;
        if (this.#held.signal.aborted) {
          void this.#later(answer);
          throw error;
        }
      }
      await pause(this.#place.env, AGAIN_MS);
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
