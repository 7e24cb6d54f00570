/** Reads and writes the journals and inboxes of one workflow. Concurrent runs share their requests. */
import { Batcher } from '@quorate/env/async';
import { LruMap } from '@quorate/patterns/resilience';
import type { InboxWrite, JournalRead, JournalStore, JournalWrite } from '../../../ports/journal-store.ts';
import type { QueueJobState, QueueStore, StoredQueueJob } from '../../../ports/queue-store.ts';
import { withTimeout } from '../../../runtime/async/time.ts';
import type { Context } from '../../../runtime/context.ts';
import { isTransient } from '../../../runtime/errors/classify.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { REQUEST_TIMEOUT_MS } from '../../../runtime/intercept.ts';
import { afterMicrotasks } from '../../../runtime/process/microtasks.ts';
import type { Reading } from '../../../runtime/values/values.ts';
import { Queue } from '../../queue/queue.ts';
import { type Entry, type Message, queueOf, signalQueueOf } from './format.ts';
import { itemsIn, itemText } from './records.ts';

/** Entries or messages share a record up to this many characters, which are at most three bytes each. */
export const RECORD_LENGTH: number = 2 ** 18;
/** The limits of one request. */
const BATCH = { itemsMax: 500, sizeMax: RECORD_LENGTH, defer: afterMicrotasks };
const JOBS_PER_READ = 100;
const STORES_MAX = 1000;

export type Port = QueueStore<unknown> & JournalStore<unknown>;

function portOf({ backend }: Context<unknown>): Port {
  if (backend.queues?.append !== undefined) return backend.queues as Port;
  const message = `${backend.name} does not support workflows: use sagas, or a backend with job queues`;
  throw new EngineError('unsupported', message);
}

interface Post {
  readonly id: string;
  readonly text: string;
  readonly isUrgent: boolean;
}

/** The records that one request has found for one read. */
export interface Records {
  readonly records: readonly string[];
  readonly isComplete: boolean;
}

export class RunStore {
  readonly port: Port;
  readonly queue: string;
  readonly jobQueue: Queue<unknown, unknown, unknown>;
  readonly signalQueue: Queue<{ readonly id: string; readonly message: Message }, void, unknown>;
  readonly #context: Context<unknown>;
  readonly #timeoutMs: number;
  readonly #appends: Batcher<JournalWrite & { readonly ttlMs: number }, number | undefined>;
  readonly #reads: Batcher<JournalRead, Records>;
  readonly #posts: Batcher<Post, boolean>;

  constructor(context: Context<unknown>, workflow: string, timeoutMs: number) {
    this.#context = context;
    this.#timeoutMs = timeoutMs;
    this.port = portOf(context);
    this.queue = queueOf(workflow);
    this.jobQueue = new Queue(context, this.queue, { timeoutMs });
    this.signalQueue = new Queue(context, signalQueueOf(workflow), { timeoutMs });
    const isolates = (error: unknown): boolean => !isTransient(error);
    // With two in flight, the server commits one batch while this process prepares the next.
    this.#appends = new Batcher({ ...BATCH, concurrentMax: 2, isolates, send: (writes) => this.#append(writes) });
    this.#reads = new Batcher({ ...BATCH, concurrentMax: 2, send: (reads) => this.#load(reads) });
    // One at a time, so that signals keep the order of their calls.
    this.#posts = new Batcher({ ...BATCH, concurrentMax: 1, send: (posts) => this.#post(posts) });
  }

  get acceptsTransactions(): boolean {
    return this.port.completeWithin !== undefined;
  }

  /** Returns the length of the inbox, or undefined if the claim has ended. */
  append(write: JournalWrite, ttlMs: number): Promise<number | undefined> {
    return this.#appends.add({ ...write, ttlMs }, write.record.length);
  }

  read(read: JournalRead): Promise<Records> {
    return this.#reads.add(read);
  }

  /** Reads a whole list, or its first records if they have more than `lengthMax` characters. */
  async readAll<T extends Entry | Message>(
    id: string,
    list: JournalRead['list'],
    lengthMax: number,
    reading: Reading = 'inspect',
  ): Promise<{ items: T[]; isComplete: boolean }> {
    const items: T[] = [];
    for (let [from, length] = [0, 0]; length <= lengthMax; ) {
      const { records, isComplete } = await this.read({ id, list, from });
      for (const record of records) {
        for (const item of itemsIn<T>(this.#context.values, record, reading)) items.push(item);
        length += record.length;
      }
      if (isComplete) return { items, isComplete };
      from += records.length;
    }
    return { items, isComplete: false };
  }

  /** Returns false if the run does not exist or has finished. */
  post(id: string, message: Message): Promise<boolean> {
    const text = itemText(this.#context.values, message);
    return this.#posts.add({ id, text, isUrgent: message.kind === 'cancel' }, text.length + 1);
  }

  /** Like `post`, but also returns true for a finished run that got the message from an earlier attempt. */
  async deliver(id: string, message: Message): Promise<boolean> {
    if (await this.post(id, message)) return true;
    const { items } = await this.readAll<Message>(id, 'inbox', Number.POSITIVE_INFINITY);
    return items.some((each) => each.id === message.id);
  }

  async *pages(state: QueueJobState): AsyncGenerator<readonly StoredQueueJob[]> {
    let cursor: string | undefined;
    do {
      const page = await this.#request(() => this.port.list(this.queue, state, JOBS_PER_READ, cursor));
      yield page.jobs;
      cursor = page.next;
    } while (cursor !== undefined);
  }

  /** Returns the jobs that exist, by id. */
  async jobs(ids: readonly string[]): Promise<Map<string, StoredQueueJob>> {
    const found = new Map<string, StoredQueueJob>();
    for (let start = 0; start < ids.length; start += JOBS_PER_READ) {
      const page = await this.#request(() => this.port.get(this.queue, ids.slice(start, start + JOBS_PER_READ)));
      for (const job of page) found.set(job.id, job);
    }
    return found;
  }

  async #append(writes: readonly (JournalWrite & { readonly ttlMs: number })[]): Promise<(number | undefined)[]> {
    // A run that this process has lost and claimed again may have two writes here, which must not share a request.
    const seen = new Set<string>();
    const count = writes.findIndex(({ id }) => seen.size === seen.add(id).size);
    const [first, rest] = count < 0 ? [writes, []] : [writes.slice(0, count), writes.slice(count)];
    const ttlMs = Math.max(...first.map((write) => write.ttlMs));
    const lengths = await this.#request(() => this.port.append(this.queue, first, ttlMs));
    return [...lengths, ...(rest.length === 0 ? [] : await this.#append(rest))];
  }

  async #load(reads: readonly JournalRead[]): Promise<Records[]> {
    const { records, complete } = await this.#request(() => this.port.load(this.queue, reads));
    return reads.map((_, index) => ({ records: records[index] ?? [], isComplete: index < complete }));
  }

  async #post(posts: readonly Post[]): Promise<boolean[]> {
    const byJob = new Map<string, Post[]>();
    for (const post of posts) {
      if (!byJob.has(post.id)) byJob.set(post.id, []);
      byJob.get(post.id)!.push(post);
    }
    const writes = Array.from(byJob, ([id, all]): InboxWrite => {
      return { id, record: `[${all.map(({ text }) => text)}]`, isUrgent: all.some(({ isUrgent }) => isUrgent) };
    });
    const results = await this.#request(() => this.port.post(this.queue, writes));
    const accepted = new Set(writes.filter((_, index) => results[index]).map(({ id }) => id));
    const { listeners } = this.#context.state(RunStores);
    for (const id of accepted) listeners.get(id)?.();
    return posts.map(({ id }) => accepted.has(id));
  }

  #request<T>(send: () => Promise<T>): Promise<T> {
    return withTimeout(this.#context.env, this.#timeoutMs, `request for ${this.queue}`, send);
  }
}

/** The stores of one coordinator. */
export class RunStores {
  /** By job id, the runs that this coordinator is executing. Each is told when it has been sent a message from here. */
  readonly listeners: Map<string, () => void> = new Map();
  readonly #stores = new LruMap<RunStore>(STORES_MAX);
  readonly #context: Context<unknown>;

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  /** Returns a store that shares no requests. */
  create(workflow: string, timeoutMs: number): RunStore {
    return new RunStore(this.#context, workflow, timeoutMs);
  }

  of(workflow: string): RunStore {
    const store = this.#stores.get(workflow) ?? this.create(workflow, REQUEST_TIMEOUT_MS);
    this.#stores.set(workflow, store);
    return store;
  }
}
