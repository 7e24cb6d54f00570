/**
 * A verified read with read repair. It tries each source in turn until a copy passes verification, then repairs the
 * sources whose copies were corrupt or missing. Ghemawat, Gobioff and Leung, "The Google File System", SOSP 2003,
 * section 5.2. For corruption rates, see Bairavasundaram et al., "An Analysis of Data Corruption in the Storage Stack",
 * FAST 2008.
 *
 *            start             corrupt, missing, error or timeout (sources remain)
 *     idle --------> reading(i) ------------------------------------> reading(i + 1)
 *                       | valid copy from any source                    | no sources remain
 *                       v                                               v
 *                     done: repair corrupt and missing copies         waiting --(all responded, or timeout)--> failed
 *
 * A corrupt copy that arrives after `done` is also repaired, but a source that never responds is not. Apply a repair
 * only if the source still holds `found`, or it could undo a newer write. The caller must decide whether a missing copy
 * was lost or deleted.
 *
 * Pure: no clock or timers. The caller passes `now` and runs the effects.
 */

import { Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';

export interface VerifiedReadOptions<Source> {
  /** The sources in the order in which to try them. There must be at least one, and no duplicates. */
  readonly sources: readonly Source[];
  /** How long to wait for a source before trying the next one. */
  readonly timeoutMs: number;
  /** Returns whether a copy is valid, for example by checking a manifest's digest or calling `unseal`. */
  readonly verify: (bytes: Uint8Array) => boolean;
}

export type VerifiedReadInput<Source> =
  | { readonly kind: 'start' }
  /** A source responded. `bytes` is undefined if it has no copy. */
  | { readonly kind: 'copy'; readonly source: Source; readonly bytes: Uint8Array | undefined }
  /** The source could not be read. */
  | { readonly kind: 'error'; readonly source: Source }
  | { readonly kind: 'tick' };

export type VerifiedReadEffect<Source> =
  | { readonly kind: 'read'; readonly source: Source }
  /** Write `bytes` to the source if it still holds `found`. Undefined means that it had no copy. */
  | {
      readonly kind: 'repair';
      readonly source: Source;
      readonly found: Uint8Array | undefined;
      readonly bytes: Uint8Array;
    }
  | { readonly kind: 'done'; readonly source: Source; readonly bytes: Uint8Array }
  /** No source returned a valid copy. If `silent` is 0 and `damaged` is not, the data is lost. */
  | { readonly kind: 'failed'; readonly damaged: number; readonly absent: number; readonly silent: number };

type Phase =
  | { readonly kind: 'idle' }
  | { readonly kind: 'reading'; readonly asked: number; readonly since: Instant }
  | { readonly kind: 'done'; readonly bytes: Uint8Array }
  | { readonly kind: 'failed' };

/**
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/storage/log-recovery.ts.
 */
export class VerifiedRead<Source> {
  readonly #options: VerifiedReadOptions<Source>;
  /** Each source's failed response: a corrupt copy, undefined if it had none, or 'error'. */
  readonly #answers = new Map<Source, Uint8Array | undefined | 'error'>();
  #phase: Phase = { kind: 'idle' };

  constructor(options: VerifiedReadOptions<Source>) {
    if (options.sources.length === 0) throw new RangeError('there must be at least one source');
    if (new Set(options.sources).size !== options.sources.length) throw new RangeError('sources must be distinct');
    if (!(options.timeoutMs > 0)) throw new RangeError(`timeoutMs must be positive, not ${options.timeoutMs}`);
    this.#options = options;
  }

  /** When to send the next `tick`, or undefined if no read is pending. */
  get deadline(): Instant | undefined {
    return this.#phase.kind === 'reading' ? Instant.add(this.#phase.since, this.#options.timeoutMs) : undefined;
  }

  /** Handles one input. Effects are appended to `out` in the order in which they must run. */
  step(input: VerifiedReadInput<Source>, now: Instant, out: VerifiedReadEffect<Source>[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'start':
        if (this.#phase.kind !== 'idle') throw new Error('a verified read can be started only once');
        return this.#ask(0, now, out);
      case 'copy':
        return this.#copy(input.source, input.bytes, now, out);
      case 'error':
        if (!this.#answers.has(input.source)) this.#answered(input.source, 'error', now, out);
        return;
      case 'tick': {
        const { deadline } = this;
        if (deadline !== undefined && now >= deadline) this.#moveOn(now, out);
        return;
      }
    }
  }

  #ask(index: number, now: Instant, out: VerifiedReadEffect<Source>[]): void {
    this.#phase = { kind: 'reading', asked: index + 1, since: now };
    out.push({ kind: 'read', source: this.#options.sources[index]! });
  }

  #copy(source: Source, bytes: Uint8Array | undefined, now: Instant, out: VerifiedReadEffect<Source>[]): void {
    if (this.#answers.has(source)) return;
    const good = bytes !== undefined && this.#options.verify(bytes);
    if (!good) return this.#answered(source, bytes, now, out);
    if (this.#phase.kind !== 'reading') return;
    this.#phase = { kind: 'done', bytes };
    out.push({ kind: 'done', source, bytes });
    for (const [bad, found] of this.#answers)
      if (found !== 'error') out.push({ kind: 'repair', source: bad, found, bytes });
  }

  #answered(
    source: Source,
    answer: Uint8Array | undefined | 'error',
    now: Instant,
    out: VerifiedReadEffect<Source>[],
  ): void {
    this.#answers.set(source, answer);
    const phase = this.#phase;
    if (phase.kind === 'done' && answer !== 'error')
      out.push({ kind: 'repair', source, found: answer, bytes: phase.bytes });
    if (phase.kind !== 'reading') return;
    const { sources } = this.#options;
    // A late failure from an earlier source does not end the wait for the current one.
    if (source === sources[phase.asked - 1] || this.#answers.size === sources.length) this.#moveOn(now, out);
  }

  /** Tries the next source, or fails if none remains and no response is awaited. */
  #moveOn(now: Instant, out: VerifiedReadEffect<Source>[]): void {
    const { sources, timeoutMs } = this.#options;
    if (this.#phase.kind !== 'reading') return;
    const { asked, since } = this.#phase;
    if (asked < sources.length) return this.#ask(asked, now, out);
    // All sources have been tried. Wait for outstanding responses until the last source's timeout.
    if (this.#answers.size < sources.length && now < since + timeoutMs) return;
    const answers = [...this.#answers.values()];
    const absent = answers.filter((answer) => answer === undefined).length;
    const damaged = answers.filter((answer) => answer !== undefined && answer !== 'error').length;
    this.#phase = { kind: 'failed' };
    out.push({ kind: 'failed', damaged, absent, silent: sources.length - damaged - absent });
  }
}
