/** A simulated SQL database: the memory store, with transactions that stay invisible until they commit. */
import type { Clock } from '@quorate/env';
import { MemoryStreams } from '../../backends/memory/memory-streams.ts';
import { admit, numbered } from '../../backends/support/stream-log.ts';
import {
  STREAM_READ_MAX_BYTES,
  type StoredStreamEvent,
  type StreamAppend,
  type StreamNumbering,
  type StreamRange,
  type StreamRefusal,
  type StreamSelection,
  type StreamState,
  type StreamWrite,
} from '../../ports/stream-store.ts';

/**
 * - `skips-late-commits`: the sequencer continues after the last row that it has numbered.
 * - `no-fence`: a transaction writes its cursor whatever the version.
 * - `no-key-lock`: a producer checks its version without waiting for the open transactions of its key.
 */
export type Bug = 'skips-late-commits' | 'no-fence' | 'no-key-lock';

export class Transaction {
  state: 'open' | 'committed' | 'rolled-back' = 'open';
  /** The record that it has changed, and so locked. */
  write: { readonly stream: string; readonly write: StreamWrite } | undefined;
  onCommit: (() => void) | undefined;
  /** Those that wait for its locks. */
  readonly waiting: (() => void)[] = [];
}

interface Row {
  readonly seq: number;
  readonly stream: string;
  readonly append: StreamAppend;
  readonly tx: Transaction | undefined;
}

interface Numbering extends StreamNumbering {
  readonly seqs: readonly number[];
}

export class LateCommits extends MemoryStreams {
  /** The number of appends that were numbered after a later one. */
  overtaken = 0;
  readonly #bug: Bug | undefined;
  readonly #locking = new Set<Transaction>();
  #rows: Row[] = [];
  /** Also those that have been numbered. */
  readonly #allRows: Row[] = [];
  #inserted = 0;
  #numbered = 0;

  constructor(clock: Clock, bug?: Bug) {
    super(clock);
    this.#bug = bug;
  }

  override async append(stream: string, append: StreamAppend, tx?: Transaction): Promise<StreamRefusal | undefined> {
    const rows = (state: Transaction['state']): Row[] =>
      this.#allRows.filter((row) => row.stream === stream && (row.tx?.state ?? 'committed') === state);
    const locks = append.isVersioned && this.#bug !== 'no-key-lock';
    const holderOfKey = (): Transaction | undefined =>
      rows('open').find((row) => locks && row.tx !== tx && row.append.events[0]!.key === append.events[0]!.key)?.tx;
    while (holderOfKey() !== undefined) await new Promise<void>((resolve) => holderOfKey()!.waiting.push(resolve));
    if (rows('committed').some((row) => row.append.id === append.id)) return undefined;
    const stored = rows('committed').flatMap((row) => row.append.events);
    const { events, refusal } = admit(append, {
      isVersioned: undefined,
      fingerprintOf: (id) => (stored.some((event) => event.id === id) ? '' : undefined),
      versionOf: (key) => stored.filter((event) => event.key === key).length,
    });
    if (events.length === 0) return refusal;
    const row = { seq: ++this.#inserted, stream, append: { ...append, events, expectedVersion: undefined }, tx };
    this.#rows.push(row);
    this.#allRows.push(row);
    return undefined;
  }

  #visible(stream: string): Row[] {
    const from = this.#bug === 'skips-late-commits' ? this.#numbered : 0;
    return this.#rows.filter(
      (row) => row.stream === stream && row.seq > from && (row.tx?.state ?? 'committed') === 'committed',
    );
  }

  async sequence(stream: string): Promise<boolean> {
    this.#number(stream, this.#visible(stream));
    return false;
  }

  #number(stream: string, rows: readonly Row[]): void {
    this.#rows = this.#rows.filter((row) => !rows.includes(row));
    for (const { seq, append } of rows) {
      this.overtaken += Number(seq < this.#numbered);
      this.#numbered = Math.max(this.#numbered, seq);
      void super.append(stream, append);
    }
  }

  async number(
    stream: string,
    numbering: StreamNumbering,
    ranges: readonly StreamRange[],
  ): Promise<(readonly StoredStreamEvent[])[] | undefined> {
    const { seqs } = numbering as Numbering;
    const { head } = await super.load(stream, []);
    const rows = this.#rows.filter(({ seq }) => seqs.includes(seq));
    if (head !== numbering.after || rows.length < seqs.length) return undefined;
    this.#number(stream, rows);
    return Promise.all(ranges.map((range) => this.read(stream, [range], STREAM_READ_MAX_BYTES)));
  }

  override async load(stream: string, selections: readonly StreamSelection[], plans?: boolean): Promise<StreamState> {
    const rows = this.#visible(stream);
    const state = { ...(await super.load(stream, selections)), hasUnsequenced: rows.length > 0 };
    if (!plans || rows.length === 0 || state.offsets.length === 0) return state;
    const events = rows.flatMap(({ append }) => append.events);
    const { head, offsets } = numbered({ ...state, timeMs: 0 }, events, () => 0).tail;
    const numbering: Numbering = { after: state.head, head, offsets, hasMore: false, seqs: rows.map(({ seq }) => seq) };
    return { ...state, numbering };
  }

  #isLocked({ set, slot }: StreamWrite): boolean {
    return [...this.#locking].some(
      (tx) => tx.state === 'open' && tx.write!.write.set === set && tx.write!.write.slot === slot,
    );
  }

  override swap(stream: string, writes: readonly StreamWrite[], wakes: boolean): Promise<readonly boolean[]> {
    const possible = writes.map((write) => (this.#isLocked(write) ? { ...write, expected: -1 } : write));
    return super.swap(stream, possible, wakes);
  }

  async swapWithin(tx: Transaction, stream: string, write: StreamWrite): Promise<boolean> {
    const { records } = await super.load(stream, [{ set: write.set }]);
    const expected = records.find(({ slot }) => slot === write.slot)?.version ?? 0;
    if (this.#isLocked(write) || (expected !== write.expected && this.#bug !== 'no-fence')) return false;
    tx.write = { stream, write: { ...write, expected } };
    this.#locking.add(tx);
    return true;
  }

  end(tx: Transaction, state: 'committed' | 'rolled-back'): void {
    if (tx.state !== 'open') return;
    tx.state = state;
    this.#locking.delete(tx);
    for (const resolve of tx.waiting) resolve();
    if (state === 'rolled-back') return;
    if (tx.write !== undefined) void super.swap(tx.write.stream, [tx.write.write], false);
    tx.onCommit?.();
  }
}
