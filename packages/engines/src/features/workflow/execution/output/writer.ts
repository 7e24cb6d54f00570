/**
 * Stores what the steps of a claimed run emit. One write is in flight at a time, and the chunks that arrive meanwhile
 * form the next record. See docs/internals/workflows.md#output-and-progress.
 */
import type { MemoryAccount } from '@quorate/patterns/resilience';
import { type WorkflowCallId, workflowCallKey } from '@quorate/patterns/workflow';
import type { OutputWrite } from '../../../../ports/journal-store.ts';
import { EngineError } from '../../../../runtime/errors/engine-error.ts';
import { microtasksDrained } from '../../../../runtime/process/microtasks.ts';
import { randomId } from '../../../../runtime/random-id.ts';
import { Operation } from '../../../../runtime/tracing/operation.ts';
import { byteLength, checkSize } from '../../../../runtime/values/size.ts';
import type { CallWithEpoch } from '../../control/redrive-plan.ts';
import { type OutputMark, type OutputRecord, type OutputSource, outputRecordOf } from '../../storage/format/output.ts';
import { type CallEntry, stepKeyOf, storable } from '../../storage/format/run.ts';
import { type OutputStore, outputStoreOf } from '../../storage/output-store.ts';
import { type ClaimedRun, claimLost, type Journal } from '../journal/journal.ts';

const WRITE = new Operation('workflow.output');

/** The maximum size of one encoded chunk. */
const CHUNK_MAX_BYTES = 720 * 1024;
/**
 * The size up to which chunks are combined into one record. Within a record, consecutive chunks of one attempt form a
 * part. Each part adds `PART_BYTES` and the size of its step's name to the record's size.
 */
const RECORD_BYTES = 2 ** 17;
const PART_BYTES = 150;
/** When the output exceeds `outputMaxBytes`, its oldest records are dropped in units of 1/`MARKS` of that limit. */
const MARKS = 8;
/**
 * The most steps listed in `OutputRecord.open`. This bounds a record's size, because each step name can have 512 bytes.
 */
const OPEN_MAX = 100;
/** `emit()` throws if the total size of the unwritten chunks exceeds `outputMaxBytes` by more than this. */
const BACKLOG_BYTES = 32 * 2 ** 20;
/**
 * The most characters of recently written records that are kept in memory. The writer stores these records again if a
 * failover loses them.
 */
const RECENT_MAX_LENGTH = 4 * 2 ** 20;

/** What a writer needs of its run. */
export interface WritingRun extends ClaimedRun {
  readonly journal: Pick<Journal, 'persist' | 'epochOf' | 'continued'>;
  readonly kernel: { readonly isReplaying: boolean; isOpen(call: WorkflowCallId): boolean };
}

interface Emitter extends OutputSource {
  /**
   * The attempt number that readers see. An attempt that is repeated after a crash needs a new number, so `#textOf` may
   * raise this one when it writes the attempt's first chunk. `isNumbered` is true from then on.
   */
  attempt: number;
  isNumbered: boolean;
  count: number;
}

interface PendingPart {
  readonly emitter: Emitter;
  readonly index: number;
  readonly texts: string[];
}

/** A record that has not been sent yet. */
interface Pending {
  readonly parts: PendingPart[];
  sizeBytes: number;
}

/** The end of the output. */
interface Tail {
  readonly position: number;
  readonly id: string | undefined;
  readonly sizeBytes: number;
  readonly marks: readonly OutputMark[];
}

export class OutputWriter {
  readonly #run: WritingRun;
  readonly #store: OutputStore;
  readonly #track: (work: Promise<unknown>) => void;
  /** The latest attempt that has emitted chunks, for each step, by call key. Steps that have succeeded are removed. */
  readonly #sources = new Map<string, OutputSource>();
  /** The keys of the calls that have emitted chunks under this claim, and have not recorded a result yet. */
  readonly #unconfirmed = new Set<string>();
  /** How the latest attempt of each call has ended under this claim. */
  readonly #endings = new Map<string, CallEntry['kind']>();
  readonly #recent: OutputWrite[] = [];
  #recentLength = 0;
  /** Charges `#recent` and the unwritten chunks to the memory budgets of the process. */
  readonly #memory: Readonly<Record<'recent' | 'backlog', MemoryAccount>>;
  #tail: Tail | undefined;
  #pending: Pending | undefined;
  #backlogBytes = 0;
  #isClosed = false;
  /** Resolves when all writes that were queued so far have finished. Once a write fails, all later writes fail too. */
  #written: Promise<void> = Promise.resolve();

  /**
   * @param track Called with the promise of each write. It must keep the run claimed until the promise settles, and end
   * the claim if the promise rejects.
   */
  constructor(run: WritingRun, track: (work: Promise<unknown>) => void) {
    this.#run = run;
    this.#store = outputStoreOf(run.store);
    this.#track = track;
    const { readAhead, calls } = run.definition.context.memory;
    this.#memory = { recent: readAhead.open(this), backlog: calls.open(this) };
  }

  /** Resolves when all chunks so far are durable. */
  get written(): Promise<void> {
    return this.#written;
  }

  /** Returns the `emit()` function that one execution of a step's callback uses to write chunks. */
  open(source: OutputSource): (value: unknown) => void {
    const emitter: Emitter = { ...source, isNumbered: false, count: 0 };
    this.#unconfirmed.add(workflowCallKey(source.call));
    this.#endings.delete(workflowCallKey(source.call));
    return (value) => void (this.#isClosed || this.#emit(emitter, value));
  }

  /**
   * Remembers how a step's attempt has ended. Call it for each journal entry of a step, with the promise of that
   * entry's write as `recorded`.
   *
   * On some backends, a failover can lose a step's chunks while the claim stays valid. Once the step's result is
   * recorded, the step never emits them again. So after a result, this method rewrites any chunks that are missing.
   */
  confirm({ call, kind }: CallEntry, recorded: Promise<void>): void {
    if (kind !== 'running' && kind !== 'waiting') this.#endings.set(workflowCallKey(call), kind);
    const mayForget = this.#run.definition.context.backend.guarantees.afterFailover !== 'kept';
    if (kind === 'done' && this.#unconfirmed.delete(workflowCallKey(call)) && mayForget)
      this.#track(recorded.then(() => this.#enqueue(() => this.#restore())));
  }

  /** Reads the last record of the output, which tells which steps have emitted chunks under earlier claims. */
  async load(): Promise<void> {
    if (this.#tail !== undefined) return;
    await this.#enqueue(async () => {
      this.#tail ??= await this.#readTail();
    });
  }

  /**
   * Tells readers to discard the chunks of a step's previous attempt. Call it when a new attempt has ended without
   * emitting any chunk. `load()` must have finished.
   */
  async supersede(call: WorkflowCallId): Promise<void> {
    const source = this.#sources.get(workflowCallKey(call));
    if (source !== undefined && this.#isCurrent(source)) await this.#reset([source]);
  }

  /**
   * Finishes the pending writes, and ignores further chunks. Call it before the claim ends. It also tells readers to
   * discard the chunks of interrupted attempts.
   *
   * @param hasFailed Whether the whole run has failed or was cancelled. If false, readers are also told to discard the
   * chunks of failed and cancelled steps.
   */
  async close(hasFailed: boolean): Promise<void> {
    const { kernel, journal } = this.#run;
    this.#isClosed = true;
    this.#memory.recent.reserve(0);
    await this.load();
    await this.#written;
    const isStale = ({ call }: OutputSource): boolean => {
      const name = workflowCallKey(call);
      if (this.#endings.has(name)) return !hasFailed && this.#isUnsuccessful(call);
      return kernel.isOpen(call) && !kernel.isReplaying && journal.continued?.kept.has(name) !== true;
    };
    await this.#reset([...this.#sources.values()].filter((source) => isStale(source) && this.#isCurrent(source)));
  }

  /**
   * Tells readers to discard the chunks of the steps that the redrive plan `planned` does not keep. It is idempotent.
   */
  async forget(planned: readonly CallWithEpoch[]): Promise<void> {
    const { definition, data, journal, jobId } = this.#run;
    const steps = planned.filter(({ id, action }) => id.type === 'step' && action !== 'keep');
    const keys = new Set(steps.map(({ id, epoch }) => stepKeyOf(definition.name, data, id, epoch)));
    const latest = new Map<string, OutputSource>();
    for (let from = 0, isComplete = keys.size === 0; !isComplete;) {
      const page = await journal.persist(() => this.#store.read(jobId, from));
      for (const { position, parts } of page.records.map(outputRecordOf)) {
        for (const { call, key, attempt, isReset } of parts)
          if (keys.has(key)) latest.set(key, { call, key, attempt, isReset });
        from = position + 1;
      }
      ({ isComplete } = page);
    }
    await this.#reset([...latest.values()]);
  }

  #isUnsuccessful(call: WorkflowCallId): boolean {
    const kind = this.#endings.get(workflowCallKey(call));
    return kind === 'failed' || kind === 'abandoned';
  }

  /**
   * Whether a source belongs to the current execution of its call. A source from before a restart or a redrive has a
   * different step key.
   */
  #isCurrent({ call, key }: OutputSource): boolean {
    const { definition, data, journal } = this.#run;
    return key === stepKeyOf(definition.name, data, call, journal.epochOf(call));
  }

  /**
   * Withdraws the chunks of these sources, by emitting an empty chunk with the index 0 for each. Readers discard a
   * step's earlier chunks when they get the index 0.
   */
  #reset(sources: readonly OutputSource[]): Promise<void> {
    for (const source of sources)
      if (!source.isReset) this.#emit({ ...source, isReset: true, isNumbered: false, count: 0 }, '');
    return this.#written;
  }

  #emit(emitter: Emitter, value: unknown): void {
    const { context, outputMaxBytes } = this.#run.definition;
    const packed = context.values.pack({ value: storable('the chunk', value) }, ['value']);
    const text = checkSize('the chunk, once encoded,', JSON.stringify(packed), CHUNK_MAX_BYTES);
    const hasRoom = emitter.isReset === true || context.memory.calls.hasRoomFor(text.length);
    if (!hasRoom || this.#backlogBytes > outputMaxBytes + BACKLOG_BYTES)
      throw new EngineError('rate-limited', 'emit() was called faster than the backend can store the chunks');
    let sizeBytes = byteLength(text) + 1;
    const pending = this.#pendingFor(sizeBytes);
    if (pending.parts.at(-1)?.emitter !== emitter) {
      pending.parts.push({ emitter, index: emitter.count, texts: [] });
      sizeBytes += PART_BYTES + byteLength(emitter.call.name);
    }
    pending.parts.at(-1)!.texts.push(text);
    emitter.count++;
    pending.sizeBytes += sizeBytes;
    this.#backlogBytes += sizeBytes;
    this.#memory.backlog.add(sizeBytes);
  }

  #pendingFor(sizeBytes: number): Pending {
    // Trimming the output drops whole records, so each record must be small compared with `outputMaxBytes`.
    const maxBytes = Math.min(RECORD_BYTES, this.#run.definition.outputMaxBytes / MARKS);
    if (this.#pending !== undefined && this.#pending.sizeBytes + sizeBytes <= maxBytes) return this.#pending;
    const pending: Pending = { parts: [], sizeBytes: 0 };
    this.#pending = pending;
    const written = this.#enqueue(() => this.#write(pending));
    const release = (): void => {
      if (this.#pending === pending) this.#pending = undefined;
      this.#memory.backlog.add(-pending.sizeBytes);
    };
    written.then(release, release);
    this.#track(written);
    return pending;
  }

  #enqueue(work: () => Promise<void>): Promise<void> {
    this.#written = this.#written.then(work);
    return this.#written;
  }

  async #write(pending: Pending): Promise<void> {
    await microtasksDrained();
    this.#tail ??= await this.#readTail();
    if (this.#pending === pending) this.#pending = undefined;
    const write = this.#writeOf(this.#tail, pending.parts);
    this.#remember(write);
    const store = async (): Promise<void> => void ((await this.#send(write)) || (await this.#restore()));
    const { definition, id } = this.#run;
    const count = pending.parts.reduce((sum, { texts }) => sum + texts.length, 0);
    const call = { engine: definition.context.backend.name, name: definition.name, id, count };
    await (WRITE.isObserved ? WRITE.trace(call, store) : store());
    this.#backlogBytes -= pending.sizeBytes;
  }

  async #readTail(): Promise<Tail> {
    const text = await this.#readLast();
    if (text === undefined) return { position: 0, id: undefined, sizeBytes: 0, marks: [[0, 0]] };
    const { position, id, marks, bytesBefore, open, parts } = outputRecordOf(text);
    for (const source of [...open, ...parts]) this.#setSource(source);
    return { position: position + 1, id, marks, sizeBytes: bytesBefore + byteLength(text) };
  }

  async #readLast(): Promise<string | undefined> {
    const { journal, jobId } = this.#run;
    return (await journal.persist(() => this.#store.read(jobId, -1))).records[0];
  }

  /** Builds the write that appends `parts` to the output as one record, and advances `#tail` past that record. */
  #writeOf(tail: Tail, parts: readonly PendingPart[]): OutputWrite {
    const { definition, jobId, claimId } = this.#run;
    const { position, sizeBytes: bytesBefore } = tail;
    const partsText = parts.map((part) => this.#textOf(part)).join();
    const marks = marksFor(tail, byteLength(partsText), definition.outputMaxBytes);
    const id = randomId(definition.context.env).slice(-8);
    const head = { position, id, follows: tail.id, marks, bytesBefore, open: this.#openBeside(parts) };
    const record = `${JSON.stringify(head satisfies Omit<OutputRecord, 'parts'>).slice(0, -1)},"parts":[${partsText}]}`;
    this.#tail = { position: position + 1, id, marks, sizeBytes: bytesBefore + byteLength(record) };
    const dropBefore = marks[0] === tail.marks[0] ? undefined : marks[0]![0];
    return { id: jobId, claimId, position, record, dropBefore };
  }

  #textOf({ emitter, index, texts }: PendingPart): string {
    const { call, key, isReset } = emitter;
    if (!emitter.isNumbered) {
      // An attempt that is repeated after a crash has the same number as the crashed attempt. Raise the number in the
      // output, so that readers can distinguish the chunks of the two attempts.
      const earlier = this.#sources.get(workflowCallKey(call));
      if (earlier?.key === key && !isReset) emitter.attempt = Math.max(emitter.attempt, earlier.attempt + 1);
      emitter.isNumbered = true;
      this.#setSource(emitter);
    }
    return `${JSON.stringify({ call, key, attempt: emitter.attempt, isReset, index }).slice(0, -1)},"chunks":[${texts}]}`;
  }

  #setSource({ call, key, attempt, isReset }: OutputSource): void {
    this.#sources.set(workflowCallKey(call), { call, key, attempt, isReset });
  }

  #openBeside(parts: readonly PendingPart[]): OutputSource[] {
    // Remove the steps that have succeeded from `#sources`. Skip this if `parts` has only reset markers: a redrive
    // writes those before the function has made any call, so every step would wrongly look finished.
    const isRunning = parts.some(({ emitter }) => !emitter.isReset);
    for (const [name, { call }] of isRunning ? this.#sources : [])
      if (!this.#run.kernel.isOpen(call) && !this.#isUnsuccessful(call)) this.#sources.delete(name);
    const present = new Set(parts.map(({ emitter }) => emitter.key));
    return [...this.#sources.values()].filter(({ key }) => !present.has(key)).slice(-OPEN_MAX);
  }

  #remember(write: OutputWrite): void {
    this.#recent.push(write);
    this.#recentLength += write.record.length;
    const wanted = Math.min(this.#recentLength, RECENT_MAX_LENGTH);
    const lengthMax = this.#isClosed ? wanted : this.#memory.recent.reserve(wanted);
    while (this.#recentLength > lengthMax && this.#recent.length > 1)
      this.#recentLength -= this.#recent.shift()!.record.length;
  }

  #send(write: OutputWrite): Promise<boolean> {
    if (this.#run.isOver) return Promise.reject(claimLost());
    return this.#run.journal.persist(() => this.#store.append(write, this.#run.ttlMs), write.record.length);
  }

  /** Stores recent records again if a failover has lost them. Throws `claimLost()` if they cannot be restored. */
  async #restore(): Promise<void> {
    const text = await this.#readLast();
    const last = text === undefined ? undefined : outputRecordOf(text);
    if (last?.id === this.#tail?.id) return;
    const missing = this.#recent.filter(({ position }) => position > (last?.position ?? -1));
    if (missing.length === 0) throw claimLost();
    for (const write of missing) if (!(await this.#send(write))) throw claimLost();
  }
}

/**
 * Returns the marks for a new record of `newBytes`. A mark is a position at which the output can be trimmed. A mark is
 * added about every `maxBytes / MARKS` bytes. The oldest marks are removed until the output after the first mark fits
 * into `maxBytes`. The caller drops the records before that mark.
 */
function marksFor({ position, sizeBytes, marks }: Tail, newBytes: number, maxBytes: number): OutputMark[] {
  const endBytes = sizeBytes + newBytes;
  const [lastPosition, lastBytes] = marks.at(-1)!;
  const isMarked = position > lastPosition && endBytes - lastBytes > maxBytes / MARKS;
  const all: OutputMark[] = isMarked ? [...marks, [position, sizeBytes]] : [...marks];
  while (all.length > 1 && endBytes - all[0]![1] > maxBytes) all.shift();
  return all;
}
