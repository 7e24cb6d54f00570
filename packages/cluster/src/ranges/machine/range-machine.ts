import { ByteReader, ByteWriter } from '@quorate/patterns/base';
import type { Proposal, StateMachine } from '../../raft/index.ts';
import { type Command, commandCodec, RANGES_FORMAT } from '../protocol/commands.ts';
import { retry } from '../protocol/messages.ts';
import type { Span } from '../protocol/spans.ts';
import type { Stamp } from '../protocol/transactions.ts';
import { expectFormat } from '../support/format.ts';
import type { EngineSpace } from './engine.ts';
import { advance, collect, expire } from './maintenance.ts';
import { RangeSnapshots } from './range-snapshots.ts';
import type { RangeState } from './range-state.ts';
import { transfer } from './transfers.ts';
import { commit, forget, prepare, resolve, settle } from './two-phase-commit.ts';
import type { Result } from './validation.ts';

/** A proposed batch. It receives one result per command. */
export interface BatchProposal extends Proposal {
  applied(results: readonly Result[]): void;
}

/** Only a clock that is outside its stated error bound can cause this. */
const LATE_TIMESTAMP = retry('the timestamp is not above those that the range has applied');

/** Whether the command writes at the timestamp of its batch. Other batches need none, and have timestamp 0. */
export function needsTimestamp({ kind }: Command): boolean {
  return kind === 'commit' || kind === 'expire';
}

/** Builds a log entry from encoded commands. */
export function batchEntry(timestamp: number, commands: Uint8Array): Uint8Array {
  const writer = new ByteWriter(commands.length + 16);
  writer.uint(RANGES_FORMAT);
  writer.uint(timestamp);
  writer.raw(commands);
  return writer.take();
}

/** The state machine of a range's Raft group. */
export class RangeMachine implements StateMachine {
  /** Replaced as a whole by `restore`. */
  state: RangeState;
  readonly #snapshots: RangeSnapshots;

  /** `span` is what the range owns before its first entry. */
  constructor(span: Span, space: EngineSpace | undefined) {
    this.#snapshots = new RangeSnapshots(space);
    this.state = this.#snapshots.open(span);
  }

  apply(index: number, data: Uint8Array, local: Proposal | undefined): void {
    const { state } = this;
    if (index <= state.appliedIndex) return local?.lost();
    const reader = new ByteReader(data);
    expectFormat(reader.uint(), 'a log entry');
    const timestamp = reader.uint();
    const isLate = timestamp <= state.safeTime;
    const results: Result[] = [];
    while (reader.remaining > 0) {
      const command = commandCodec.read(reader);
      const stamp = { timestamp, position: results.length };
      results.push(isLate && needsTimestamp(command) ? LATE_TIMESTAMP : execute(state, command, stamp));
    }
    state.safeTime = Math.max(state.safeTime, timestamp);
    state.appliedIndex = index;
    (local as BatchProposal | undefined)?.applied(results);
  }

  applied(): void {}

  snapshot(): AsyncIterable<Uint8Array> {
    return this.#snapshots.save(this.state);
  }

  /** Like `snapshot`, but with all keys even if they are in an engine. */
  fullSnapshot(): AsyncIterable<Uint8Array> {
    return this.#snapshots.stream(this.state);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#snapshots.restore(this.state, chunks, (state) => {
      this.state = state;
    });
  }

  /** Resolves once nothing is being written to the engine. */
  settled(): Promise<void> {
    return this.#snapshots.settled();
  }
}

function execute(state: RangeState, command: Command, stamp: Stamp): Result {
  switch (command.kind) {
    case 'prepare':
      return prepare(state, command);
    case 'commit':
      return commit(state, command, stamp);
    case 'settle':
      return settle(state, command);
    case 'resolve':
      return resolve(state, command);
    case 'forget':
      return forget(state, command);
    case 'advance':
      return advance(state, command);
    case 'collect':
      return collect(state, command);
    case 'expire':
      return expire(state, command, stamp);
    default:
      return transfer(state, command);
  }
}
