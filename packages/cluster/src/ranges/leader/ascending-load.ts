/**
 * Lets a range that is filled in key order split where the load has got to, so that its keys need not be copied.
 *
 * A new range takes a moment to found, so the leader asks for the split when the range is half full, and the directory
 * fixes the boundary only when the new range is ready. A load that fills the other half sooner has to wait.
 */
import type { Instant } from '@quorate/patterns/base';
import { containsKey, keyAfter } from '../protocol/spans.ts';
import type { LeaderContext } from './leader-context.ts';

/** A written key is sampled each time that this share of a full range has been written. */
const SAMPLE_EVERY_SHARE = 1 / 64;
/** The oldest third is compared with the newest, because concurrent commits arrive slightly out of order. */
const SAMPLES = 24;
/** How long after the request for a split writes may wait for it. It may be impossible, as when a node is down. */
const PATIENCE_MS = 3000;

type Context = Pick<LeaderContext, 'settings' | 'state'> & { readonly env: Pick<LeaderContext['env'], 'clock'> };

export class AscendingLoad {
  readonly #context: Context;
  #samples: string[] = [];
  #unsampledBytes = 0;
  #isAscending = false;
  /** The highest key written since the sample before the latest. */
  #front = '';
  /** The highest key written since the latest sample. */
  #highest = '';
  #dueSince: Instant | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Whether the range has asked for a split so recently that writes should wait for it, rather than be copied. */
  get isSplitImminent(): boolean {
    return this.#isDue && this.#context.env.clock.monotonic() - this.#dueSince! < PATIENCE_MS;
  }

  get #isDue(): boolean {
    return this.#isAscending && this.#dueSince !== undefined;
  }

  written(key: string, sizeBytes: number): void {
    const { env, settings, state } = this.#context;
    if (key > this.#highest) this.#highest = key;
    if (key > this.#front) this.#front = key;
    this.#unsampledBytes += sizeBytes;
    if (this.#unsampledBytes < settings.rangeBytesMax * SAMPLE_EVERY_SHARE) return;
    this.#unsampledBytes = 0;
    this.#front = this.#highest;
    this.#highest = '';
    if (this.#samples.push(key) > SAMPLES) this.#samples.shift();
    this.#isAscending = this.#samples.length === SAMPLES && ascend(this.#samples);
    if (state.versions.usage.liveBytes <= settings.rangeBytesMax / 2) this.#dueSince = undefined;
    else if (this.#isAscending) this.#dueSince ??= env.clock.monotonic();
  }

  /**
   * Returns the key at which the range should split, if it should. Keys that lie beyond the load are split off first,
   * because every later split would copy them again.
   */
  splitKey(): string | undefined {
    if (!this.#isDue) return undefined;
    const { span, versions } = this.#context.state;
    let key = this.#front;
    versions.scan({ start: keyAfter(key), end: span.end }, false, (next) => {
      key = next;
      return false;
    });
    return key;
  }

  resized(): void {
    if (containsKey(this.#context.state.span, this.#front)) {
      if (this.#dueSince !== undefined) this.#dueSince = this.#context.env.clock.monotonic();
      return;
    }
    this.#samples = [];
    this.#isAscending = false;
    this.#front = this.#highest = '';
    this.#dueSince = undefined;
  }
}

/** Whether the newest samples are above the oldest, apart from one on each side. */
function ascend(samples: readonly string[]): boolean {
  const third = samples.length / 3;
  return samples.slice(-third).sort()[1]! > samples.slice(0, third).sort().at(-2)!;
}
