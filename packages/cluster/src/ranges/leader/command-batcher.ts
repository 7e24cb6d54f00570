/**
 * Turns a range's commands into log entries. The leader closes a batch, then requests its timestamp, then proposes it.
 *
 * That order means that a read needs to wait only for the batches that are closed when it arrives: all others get a
 * timestamp above its snapshot. One batch waits for a timestamp at a time, so timestamps increase along the log, and
 * whatever arrives meanwhile forms the next batch.
 */
import type { Tasks } from '@quorate/env';
import { ByteWriter } from '@quorate/patterns/base';
import type { ProposalRefusal } from '../../raft/index.ts';
import { type BatchProposal, batchEntry, needsTimestamp } from '../machine/range-machine.ts';
import type { Result } from '../machine/validation.ts';
import { type Command, commandCodec } from '../protocol/commands.ts';
import { type Reply, retry, UNKNOWN } from '../protocol/messages.ts';
import type { Span } from '../protocol/spans.ts';
import { NO_LEADER } from '../routing/peers.ts';
import type { Leadership } from '../support/leadership.ts';
import type { Timestamps } from '../time/timestamps.ts';

const BATCH_COMMANDS_MAX = 1024;
const BATCH_BYTES_SOFT_MAX = 1024 * 1024;
const OPEN_BATCHES_MAX = 64;

const OVERLOADED = retry('the range is overloaded');
export const NO_TIMESTAMP: Reply = retry('no timestamp is available: the oracle has no leader, or the clock no bound');

class Batch implements BatchProposal {
  readonly encoded: ByteWriter = new ByteWriter();
  readonly commands: Command[] = [];
  needsTimestamp = false;
  /** Resolves with true once the batch is applied or will never be, and with false if that is unknown. */
  readonly settled: Promise<boolean>;
  readonly #callers: ((result: Result) => void)[] = [];
  readonly #closed: Set<Batch>;
  #settle!: (isKnown: boolean) => void;
  #writtenKeys: Set<string> | 'any' | undefined;

  constructor(closed: Set<Batch>) {
    this.#closed = closed;
    this.settled = new Promise((resolve) => {
      this.#settle = resolve;
    });
  }

  get isFull(): boolean {
    return this.commands.length >= BATCH_COMMANDS_MAX || this.encoded.length >= BATCH_BYTES_SOFT_MAX;
  }

  add(command: Command): Promise<Result> {
    commandCodec.write(this.encoded, command);
    this.commands.push(command);
    this.needsTimestamp ||= needsTimestamp(command);
    return new Promise((resolve) => this.#callers.push(resolve));
  }

  mayWrite(spans: readonly Span[]): boolean {
    this.#writtenKeys ??= writtenKeysOf(this.commands);
    const keys = this.#writtenKeys;
    return keys === 'any' || spans.some(({ start, end }) => end !== '' || keys.has(start));
  }

  applied(results: readonly Result[]): void {
    this.#end(true, (i) => results[i]!);
  }

  refused({ reason, leader }: ProposalRefusal): void {
    this.fail(reason === 'not-leader' ? { kind: 'not-leader', leader } : retry(`the range's leader is ${reason}`));
  }

  lost(): void {
    this.#end(false, () => UNKNOWN);
  }

  fail(reply: Reply): void {
    this.#end(true, () => reply);
  }

  #end(isKnown: boolean, resultOf: (i: number) => Result): void {
    // A batch that is lost may still be applied, so reads must go on seeing it.
    if (isKnown) this.#closed.delete(this);
    this.#settle(isKnown);
    for (let i = 0; i < this.#callers.length; i++) this.#callers[i]!(resultOf(i));
  }
}

function writtenKeysOf(commands: readonly Command[]): Set<string> | 'any' {
  const keys = new Set<string>();
  for (const command of commands) {
    if (command.kind === 'expire') for (const key of command.keys) keys.add(key);
    if (command.kind !== 'commit') continue;
    for (const { start, end } of command.part.mutations) {
      if (end !== '') return 'any';
      keys.add(start);
    }
  }
  return keys;
}

export class CommandBatcher {
  readonly #tasks: Tasks;
  readonly #leadership: Leadership;
  readonly #timestamps: Timestamps;
  readonly #open: Batch[] = [];
  /** The batches that have requested a timestamp and are not applied yet. */
  readonly #closed = new Set<Batch>();
  #isRunning = false;

  constructor(tasks: Tasks, leadership: Leadership, timestamps: Timestamps) {
    this.#tasks = tasks;
    this.#leadership = leadership;
    this.#timestamps = timestamps;
  }

  submit(command: Command): Promise<Result> {
    const result = this.submitLater(command);
    this.flush();
    return result;
  }

  /** Adds a command to the next batch without starting one. It waits for the next `submit` or `flush`. */
  submitLater(command: Command): Promise<Result> {
    if (this.#leadership.isOver) return Promise.resolve(NO_LEADER);
    let batch = this.#open[this.#open.length - 1];
    if (batch === undefined || batch.isFull) {
      if (this.#open.length >= OPEN_BATCHES_MAX) return Promise.resolve(OVERLOADED);
      batch = new Batch(this.#closed);
      this.#open.push(batch);
    }
    return batch.add(command);
  }

  flush(): void {
    if (this.#isRunning || this.#open.length === 0) return;
    this.#isRunning = true;
    this.#tasks.defer(() => void this.#run());
  }

  /** Returns the `settled` promises of the closed batches that may write in the spans. */
  closedWriters(spans: readonly Span[]): readonly Promise<boolean>[] {
    const writers: Promise<boolean>[] = [];
    for (const batch of this.#closed) if (batch.mayWrite(spans)) writers.push(batch.settled);
    return writers;
  }

  async #run(): Promise<void> {
    for (let batch = this.#open.shift(); batch !== undefined; batch = this.#open.shift()) {
      let timestamp: number | undefined = 0;
      if (batch.needsTimestamp && !this.#leadership.isOver) {
        this.#closed.add(batch);
        timestamp = await this.#timestamps.forBatch();
      }
      if (timestamp === undefined) batch.fail(NO_TIMESTAMP);
      else this.#leadership.propose(batchEntry(timestamp, batch.encoded.take()), batch);
    }
    this.#isRunning = false;
  }
}
