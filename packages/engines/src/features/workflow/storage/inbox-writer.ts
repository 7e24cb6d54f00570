/**
 * Posts messages to the inboxes of one workflow's runs. The messages for one run are stored in order. A run that is
 * locked does not delay the messages for other runs.
 */
import { Batcher } from '@quorate/env/async';
import type { InboxResult, InboxWrite } from '../../../ports/journal-store.ts';
import { backoff } from '../../../runtime/async/retry.ts';
import { type EngineEnv, sleep } from '../../../runtime/async/time.ts';
import { isTransient } from '../../../runtime/errors/classify.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { byteLength } from '../../../runtime/values/size.ts';
import type { RunLimits } from '../definition/limits.ts';
import { BATCH, RECORD_LENGTH } from './format/records.ts';

export type PostResult = Exclude<InboxResult, 'locked' | 'behind'>;

/**
 * An option that keeps a signal from overtaking signals sent in committed transactions. Those wait as jobs in `queue`.
 * If `queue` has a job for the run, the store refuses the inbox write. `InboxWriter` then calls `relay()` to deliver
 * the waiting signals, and writes again.
 */
export type Behind = { readonly queue: string; relay(): Promise<void> } | undefined;

export interface Post {
  readonly text: string;
  readonly isUrgent: boolean;
  /**
   * The id of the restart that has copied this signal, if any. Posts can share a record only if their `carriedBy` is
   * the same.
   */
  readonly carriedBy?: string | undefined;
  /** Set if the message is a signal. If `limits` is undefined, the limits stored in the run's payload apply. */
  readonly signal?:
    | { readonly limits: RunLimits | undefined; readonly isLate: boolean; readonly behind?: Behind }
    | undefined;
}

interface Pending extends Post {
  resolve(result: PostResult): void;
  reject(error: unknown): void;
}

export interface InboxWriterOptions {
  readonly env: EngineEnv;
  /**
   * How long to retry a write while another transaction has locked the run's job. After that, all pending posts to that
   * run reject with `timed-out`.
   */
  readonly timeoutMs: number;
  send(writes: readonly InboxWrite[]): Promise<readonly InboxResult[]>;
  limitsOf(id: string): Promise<RunLimits>;
}

/**
 * Returns the limits on the number and total size of a run's signals. They are half of the run's limits, because each
 * signal is stored twice: in the inbox, and in the journal once the run receives it.
 */
export const signalLimitsOf = ({
  entriesMax,
  sizeMaxBytes,
}: RunLimits): { countMax: number; sizeMaxBytes: number } => ({
  countMax: Math.ceil(entriesMax / 2),
  sizeMaxBytes: Math.ceil(sizeMaxBytes / 2),
});

export class InboxWriter {
  readonly #options: InboxWriterOptions;
  readonly #writes: Batcher<InboxWrite, InboxResult>;
  /** By job id, the messages that are not stored yet. Each job has at most one write in flight. */
  readonly #pending = new Map<string, Pending[]>();

  constructor(options: InboxWriterOptions) {
    this.#options = options;
    const isolates = (error: unknown): boolean => !isTransient(error);
    this.#writes = new Batcher({ ...BATCH, concurrentMax: 2, isolates, send: options.send });
  }

  post(id: string, post: Post): Promise<PostResult> {
    return new Promise((resolve, reject) => {
      const pending = this.#pending.get(id) ?? [];
      pending.push({ ...post, resolve, reject });
      if (this.#pending.has(id)) return;
      this.#pending.set(id, pending);
      BATCH.defer(() => void this.#drain(id, pending));
    });
  }

  async #drain(id: string, pending: Pending[]): Promise<void> {
    let countMax = Number.POSITIVE_INFINITY;
    while (pending.length > 0) {
      const posts = nextRecord(pending, countMax);
      try {
        const result = await this.#write(id, posts);
        if (result === 'locked') {
          const message = `a transaction has locked the run for more than ${this.#options.timeoutMs} ms`;
          for (const each of pending.splice(0)) each.reject(new EngineError('timed-out', message));
        } else if (result === 'full' && posts.length > 1) countMax = Math.ceil(posts.length / 2);
        else {
          const count = result === 'full' ? countRefused(pending) : posts.length;
          for (const each of pending.splice(0, count)) each.resolve(result);
        }
      } catch (error) {
        for (const each of pending.splice(0, posts.length)) each.reject(error);
      }
    }
    this.#pending.delete(id);
  }

  async #write(id: string, posts: readonly Post[]): Promise<PostResult | 'locked'> {
    const { env, timeoutMs, limitsOf } = this.#options;
    const { signal } = posts[0]!;
    const record = `[${posts.map(({ text }) => text)}]`;
    const signals = signal && {
      ...signalLimitsOf(signal.limits ?? (await limitsOf(id))),
      count: posts.length,
      sizeBytes: byteLength(record),
      isLate: signal.isLate,
    };
    const write = { id, record, signals, isUrgent: posts.some(({ isUrgent }) => isUrgent) };
    const deadline = env.clock.monotonic() + timeoutMs;
    const ahead = posts.flatMap(({ signal }) => signal?.behind ?? []);
    for (let attempt = 1, behind = ahead[0]?.queue; ; attempt++) {
      const result = await this.#writes.add({ ...write, behind }, record.length);
      if (result === 'behind') {
        for (const { relay } of ahead) await relay();
        behind = undefined;
      } else if (result !== 'locked' || env.clock.monotonic() >= deadline) return result;
      else await sleep(env, backoff(env, { baseMs: 1, capMs: 100, jitter: { kind: 'equal' } })(attempt));
    }
  }
}

const haveSameTerms = (a: Post, b: Post): boolean =>
  a.carriedBy === b.carriedBy && a.signal?.isLate === b.signal?.isLate && a.signal?.limits === b.signal?.limits;

/** Returns the first messages that can share a record. */
function nextRecord(pending: readonly Post[], countMax: number): readonly Post[] {
  const first = pending[0]!;
  let length = 0;
  const end = pending.findIndex((post, index) => {
    length += post.text.length + 1;
    return index > 0 && (index >= countMax || length > RECORD_LENGTH || !haveSameTerms(first, post));
  });
  return pending.slice(0, end < 0 ? undefined : end);
}

/**
 * Returns how many signals at the start of `pending` to refuse, after the inbox was too full for the first. The count
 * includes the directly following signals that have the same limits and are at least as large.
 */
function countRefused(pending: readonly Post[]): number {
  const first = pending[0]!;
  const sizeBytes = byteLength(first.text);
  const end = pending.findIndex((post) => !haveSameTerms(first, post) || byteLength(post.text) < sizeBytes);
  return end < 0 ? pending.length : end;
}
