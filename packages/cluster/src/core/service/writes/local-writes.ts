import type { Env } from '@quorate/env';
import { after } from '@quorate/env/async';
import { CoreError, isLeaderError } from '../../../protocol/errors.ts';
import { coreError } from '../../../protocol/messages.ts';
import type { CallOptions } from '../../../protocol/statuses.ts';
import { Waiter, type WaitingList } from '../../../protocol/waiting-list.ts';
import type { Reply } from '../../machine/reply.ts';
import type { LeaderView } from '../leader/leader-view.ts';
import { SlicedJobs } from '../sliced-jobs.ts';
import type { WriteSink } from './write-batch.ts';
import type { WriteQueue } from './write-queue.ts';

/** A write that found no leader is retried after this long, or as soon as a leader is known. */
const RETRY_MS = 50;

class LocalWrite extends Waiter<unknown> {
  readonly command: Uint8Array;
  /** Whether the write is in the queue and has no outcome yet. */
  queued = false;
  /** The error that made the last attempt fail. */
  trouble: CoreError | undefined;
  readonly #owner: LocalWrites;
  constructor(what: string, command: Uint8Array, owner: LocalWrites) {
    super(what);
    this.command = command;
    this.#owner = owner;
  }

  override get awaited(): boolean {
    return this.queued;
  }

  settle(answer: unknown): void {
    if (answer instanceof CoreError) this.reject(answer);
    else this.resolve(answer);
  }

  /** A write that never reached a leader fails with `no-leader` instead of a timeout. */
  override expire(trouble: CoreError | undefined): void {
    if (this.trouble?.code === 'too-many-requests') this.reject(this.trouble);
    else if (this.outcome === 'not-applied') {
      this.#owner.leaderless += 1;
      this.reject(coreError('no-leader', { detail: 'no leader accepted the write before its timeout' }));
    } else super.expire(trouble);
  }
}

/** Whether the error is transient. A new leader refuses writes until it has applied most of its log. */
function isTransient(error: CoreError): boolean {
  return isLeaderError(error) || error.code === 'too-many-requests';
}

/**
 * Serves the writes that this process makes through `Core`. A write that was certainly not applied is retried until its
 * deadline. One with an unknown outcome is never retried.
 */
export class LocalWrites implements WriteSink, Disposable {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #calls: WaitingList;
  readonly #queue: WriteQueue;
  readonly #view: LeaderView;
  readonly #slices: SlicedJobs;
  readonly #subscription: Disposable;
  readonly #parked: Set<LocalWrite> = new Set();
  #retry: Disposable | undefined;
  /** The number of writes that timed out without a leader. */
  leaderless = 0;

  constructor(env: Pick<Env, 'clock' | 'timers' | 'tasks'>, calls: WaitingList, queue: WriteQueue, view: LeaderView) {
    this.#slices = new SlicedJobs(env);
    this.#env = env;
    this.#calls = calls;
    this.#queue = queue;
    this.#view = view;
    this.#subscription = view.onChange(() => {
      if (view.leader !== undefined) this.#submitParked();
    });
  }

  write(what: string, command: Uint8Array, options: CallOptions | undefined, timeoutMs: number): Promise<unknown> {
    const write = new LocalWrite(what, command, this);
    const refused = this.#calls.enter(write, options, timeoutMs);
    if (refused !== undefined) return Promise.reject(refused);
    this.#submit(write);
    return write.promise;
  }

  #submit(write: LocalWrite): void {
    if (write.settled) return;
    write.trouble = undefined;
    if (this.#view.leader === undefined) return this.#park(write);
    const refused = this.#queue.add(write.command, this, write.id);
    if (refused !== undefined) return write.reject(refused);
    write.queued = true;
    write.outcome = 'unknown';
  }

  written(tag: number, reply: Reply): void {
    const write = this.#heard(tag);
    if (write === undefined) return;
    if (reply.largeBytes === 0) return write.settle(reply.value);
    write.outcome = 'applied';
    this.#slices.start(
      reply.valueInSlices(),
      () => !write.settled,
      (answer) => write.settle(answer),
    );
  }

  refused(tag: number, error: CoreError): void {
    const write = this.#heard(tag);
    if (write === undefined) return;
    if (error.outcome !== 'not-applied' || !isTransient(error)) return write.reject(error);
    write.trouble = error;
    this.#park(write);
  }

  /** Returns the write that the queue has finished with, or `undefined` if its caller has given up. */
  #heard(tag: number): LocalWrite | undefined {
    const write = this.#calls.find(tag) as LocalWrite | undefined;
    if (write === undefined) this.#calls.settleLate(tag);
    else write.queued = false;
    return write;
  }

  #park(write: LocalWrite): void {
    write.outcome = 'not-applied';
    this.#parked.add(write);
    if (this.#retry !== undefined) return;
    this.#retry = after(this.#env, RETRY_MS, () => {
      this.#retry = undefined;
      this.#submitParked();
    });
  }

  #submitParked(): void {
    const parked = [...this.#parked];
    this.#parked.clear();
    for (const write of parked) this.#submit(write);
  }

  [Symbol.dispose](): void {
    this.#retry?.[Symbol.dispose]();
    this.#subscription[Symbol.dispose]();
    this.#parked.clear();
  }
}
