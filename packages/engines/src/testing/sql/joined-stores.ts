/** The methods that let the stores of a memory backend join a transaction of PGlite. */
import type { MemoryBackend } from '../../backends/memory/memory-engine.ts';
import { MemoryJobTable } from '../../backends/memory/memory-job-table.ts';
import type { MemoryQueues } from '../../backends/memory/memory-queues.ts';
import type { MemoryStreams } from '../../backends/memory/memory-streams.ts';
import type { PostgresClient } from '../../backends/postgres/client.ts';
import { dedupePrefix, rangeOf } from '../../backends/queue-model/job-table.ts';
import { appended, payload } from '../../backends/queue-model/journals.ts';
import { QueueModel } from '../../backends/queue-model/queue-model.ts';
import { type Admission, admit } from '../../backends/support/stream-log.ts';
import type { Fence, LogStore, RecordStore, StoredRecord, TransactionalStore } from '../../ports/backend.ts';
import type { OutboxStore } from '../../ports/outbox-store.ts';
import { putResult } from '../../ports/put-result.ts';
import type { NewQueueJob, QueueStore } from '../../ports/queue-store.ts';
import type { StreamAppend, StreamRefusal, StreamStore } from '../../ports/stream-store.ts';
import type { CommitLog } from './commit-log.ts';

type Tx = PostgresClient;

/** What a transaction has written, for its own later reads. */
export type Note =
  | { readonly kind: 'jobs'; readonly name: string; readonly jobs: readonly NewQueueJob[] }
  | { readonly kind: 'events'; readonly name: string; readonly admission: Admission }
  | { readonly kind: 'record'; readonly name: string; readonly record: StoredRecord | undefined }
  | { readonly kind: 'log'; readonly name: string; readonly entry: Uint8Array | undefined };

const ALL = Number.MAX_SAFE_INTEGER;
/** The memory backend ignores its `tx` arguments. */
const NO_TX = undefined as never;

export const lockName = (port: string, subject: string): string => `${port} ${subject}`;

export class JoinedStores implements TransactionalStore<Tx> {
  readonly #backend: MemoryBackend;
  readonly #queues: MemoryQueues;
  readonly #log: CommitLog<Note>;

  constructor(backend: MemoryBackend, log: CommitLog<Note>) {
    this.#backend = backend;
    this.#queues = backend.queues as MemoryQueues;
    this.#log = log;
  }

  async guard(tx: Tx, name: string, token: bigint): Promise<void> {
    await this.#write(tx, { name, token }, async () => {});
  }

  records(tx: Tx): RecordStore {
    const { records } = this.#backend;
    const get = async (key: string): Promise<StoredRecord | undefined> => {
      const own = (await this.#notes(tx, 'record', key)).at(-1);
      return own === undefined ? records.get(key) : own.record;
    };
    return {
      get,
      put: async (key, value, ifRevision, under, expiry) => {
        const present = (await get(key))?.revision ?? 0n;
        if (present !== ifRevision) return putResult(false, present, expiry);
        const record = value && { value: new Uint8Array(value), revision: present + 1n };
        const apply = async (): Promise<unknown> =>
          records.put(key, record?.value, (await records.get(key))?.revision ?? 0n, undefined, expiry);
        await this.#write(tx, under, apply, { kind: 'record', name: key, record });
        return putResult(true, record?.revision ?? 0n, expiry);
      },
      list: (prefix) => records.list(prefix),
      expire: (key, afterMs) => this.#write(tx, undefined, () => records.expire!(key, afterMs)),
      // An expired record counts as missing, whether or not the transaction commits.
      removeIfOver: (key) => records.removeIfOver!(key),
      isOver: (key) => records.removeIfOver!(key),
    };
  }

  logs(tx: Tx): LogStore {
    const { logs } = this.#backend;
    const readAll = async (name: string): Promise<readonly Uint8Array[]> => {
      let entries = await logs.read(name, 0n, ALL);
      for (const { entry } of await this.#notes(tx, 'log', name)) entries = entry ? [...entries, entry] : [];
      return entries;
    };
    return {
      append: async (name, position, given, under) => {
        if (BigInt((await readAll(name)).length) !== position) return false;
        const entry = new Uint8Array(given);
        await this.#write(tx, under, () => logs.append(name, position, entry), { kind: 'log', name, entry });
        return true;
      },
      read: async (name, from, limit) => (await readAll(name)).slice(Number(from), Number(from) + limit),
      remove: (name, under) => this.#write(tx, under, () => logs.remove(name), { kind: 'log', name, entry: undefined }),
    };
  }

  get queues(): Partial<QueueStore<Tx>> {
    const queues = this.#queues;
    const jobOf = (queue: string, id: string) => queues.inspect(queue, ({ table }) => table.get(id));
    return {
      add: async (queue, jobs, tx) => {
        if (tx === undefined) return queues.add(queue, jobs);
        const ids = (await this.#preview(tx, queue, jobs)).add(jobs);
        await this.#write(tx, undefined, () => queues.add(queue, jobs), { kind: 'jobs', name: queue, jobs });
        return ids;
      },
      payloadWithin: async (tx, queue, id) => payload(await this.#preview(tx, queue, [{ id }]), id),
      completeWithin: (tx, queue, claim, result) =>
        this.#log.defer(tx, {
          locks: [lockName('queues', queue)],
          check: () => jobOf(queue, claim.id)?.claim === claim.claimId,
          apply: () => queues.exchange(queue, [{ ...claim, kind: 'complete', result }]),
        }),
      appendWithin: (tx, queue, write) =>
        this.#log.defer(tx, {
          locks: [lockName('queues', queue)],
          check: () => {
            const job = jobOf(queue, write.id);
            return job !== undefined && (appended(job, write) ?? job) !== job;
          },
          apply: () => queues.append(queue, [write]),
        }),
    };
  }

  get outboxes(): Partial<OutboxStore<Tx>> {
    const { outboxes } = this.#backend;
    return { append: (tx, name, messages) => this.#write(tx, undefined, () => outboxes.append(NO_TX, name, messages)) };
  }

  get streams(): Partial<StreamStore<Tx>> {
    const { streams } = this.#backend;
    return {
      append: (stream, append, tx) => this.#appendToStream(stream, append, tx),
      swapWithin: (tx, stream, write) =>
        this.#log.defer(tx, {
          locks: [lockName('streams', stream)],
          check: async () => {
            const state = await streams.load(stream, [{ set: write.set }]);
            return state.records.find(({ slot }) => slot === write.slot)?.version === write.expected;
          },
          apply: () => streams.swap(stream, [write], false),
        }),
    };
  }

  /** A transaction locks the versioned keys and the ids that it appends, as on a server. */
  async #appendToStream(stream: string, append: StreamAppend, tx: Tx | undefined): Promise<StreamRefusal | undefined> {
    const streams = this.#backend.streams as MemoryStreams;
    const locksKeys = append.isVersioned || streams.inspect(stream).isVersioned;
    const locks = append.events
      .flatMap(({ key, id, isUnique }) => [...(locksKeys ? [`key ${key}`] : []), ...(isUnique ? [`id ${id}`] : [])])
      .map((name) => lockName(`events of ${stream}`, name));
    if (tx === undefined) {
      const blocker = (): Promise<unknown> | undefined => locks.map((name) => this.#log.blocker(name)).find(Boolean);
      while (blocker() !== undefined) await blocker();
      return streams.append(stream, append);
    }
    const own = (await this.#notes(tx, 'events', stream)).flatMap(({ admission }) => admission.events);
    const note = { kind: 'events' as const, name: stream, admission: { events: [] } as Admission };
    const check = (): boolean => {
      const stored = streams.inspect(stream);
      note.admission = admit(append, {
        isVersioned: stored.isVersioned,
        fingerprintOf(id) {
          const event = own.find((each) => each.id === id);
          return stored.fingerprintOf(id) ?? (event && (event.fingerprint ?? ''));
        },
        versionOf: (key) => stored.versionOf(key) + own.filter((event) => event.key === key).length,
      });
      return note.admission.refusal === undefined;
    };
    await this.#log.defer(tx, { locks, check, note, apply: () => streams.append(stream, append) });
    return note.admission.refusal;
  }

  async #write(tx: Tx, under: Fence | undefined, apply: () => Promise<unknown>, note?: Note): Promise<void> {
    const locks = under === undefined ? [] : [lockName('leases', under.name)];
    if (note?.kind === 'record' || note?.kind === 'log') locks.push(lockName(`${note.kind}s`, note.name));
    const check = (): boolean => {
      this.#backend.leases.check(under);
      return true;
    };
    await this.#log.defer(tx, { locks, check, apply, ...(note && { note }) });
  }

  async #notes<Kind extends Note['kind']>(tx: Tx, kind: Kind, name: string): Promise<(Note & { kind: Kind })[]> {
    const notes = await this.#log.notes(tx);
    return notes.filter((note): note is Note & { kind: Kind } => note.kind === kind && note.name === name);
  }

  /** Returns a copy of the queue as `tx` sees it. It has only the jobs that could be duplicates of these. */
  async #preview(
    tx: Tx,
    queue: string,
    jobs: readonly Pick<Partial<NewQueueJob>, 'id' | 'dedupeKey'>[],
  ): Promise<QueueModel> {
    const added = (await this.#notes(tx, 'jobs', queue)).map((note) => note.jobs);
    return this.#queues.inspect(queue, ({ table, now, wallMs }) => {
      const copy = new MemoryJobTable();
      for (const { id, dedupeKey } of [...added.flat(), ...jobs]) {
        const twins = dedupeKey === undefined ? [] : table.scan(rangeOf('dedupe', dedupePrefix(dedupeKey)), 1);
        for (const job of [table.get(id!), ...twins]) if (job) copy.put(job, { data: table.value(job.id, 'data') });
      }
      const model = new QueueModel(copy, now, wallMs);
      for (const each of added) model.add(each);
      return model;
    });
  }
}
