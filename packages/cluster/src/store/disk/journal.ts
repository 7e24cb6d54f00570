/**
 * Every change on its way to the disk. All of one turn of the event loop are one entry of the log, and whatever comes while the disk is at work goes with the next write: a
 * group commit without a timer.
 */
import type { Env } from '@quorate/env';
import type { ByteWriter, Instant } from '@quorate/patterns/base';
import { CoreError } from '../../protocol/errors.ts';
import type { LogStore } from '../../storage/index.ts';
import { Deferred } from '../replication/waiting.ts';
import { beginPart, type Content, type Write } from './content.ts';

/** That a turn takes in the log besides its changes: more when it is written alone, less among many. */
const TURN_BYTES = 100;

/** What was written in one turn, and who waits until it is on the disk. */
interface Turn {
  readonly index: number;
  readonly since: Instant;
  readonly writer: ByteWriter;
  waiting: Deferred | undefined;
}

export class Journal {
  readonly #env: Pick<Env, 'tasks' | 'clock'>;
  readonly #log: LogStore;
  readonly #content: Content;
  #turn: Turn | undefined;
  /** On their way to the disk, oldest first. */
  readonly #leaving: Turn[] = [];
  #lastIndex: number;
  #durableIndex: number;
  #writtenBytes = 0;
  #failure: CoreError | undefined;

  /** `lastIndex`: of the last entry of this content. */
  constructor(env: Pick<Env, 'tasks' | 'clock'>, log: LogStore, content: Content, lastIndex: number) {
    this.#env = env;
    this.#log = log;
    this.#content = content;
    this.#lastIndex = lastIndex;
    this.#durableIndex = lastIndex;
    void log.failed.then((reason) => this.#fail(reason));
  }

  /** Of the last entry that has begun: a snapshot of all that is in memory now holds it, and all before it. */
  get lastIndex(): number {
    return this.#lastIndex;
  }

  /** Since the process has started, about. */
  get writtenBytes(): number {
    return this.#writtenBytes;
  }

  /** How long the oldest change has been on its way to the disk. */
  get waitingMs(): number {
    const [oldest] = this.#leaving;
    return oldest === undefined ? 0 : this.#env.clock.monotonic() - oldest.since;
  }

  keep(write: Write): void {
    if (this.#failure !== undefined) return;
    this.#turn ??= this.#begin();
    write(this.#turn.writer);
  }

  /** Resolves when all that was kept is on the disk; undefined when it is there already. Rejects when the disk has failed. */
  written(): Promise<void> | undefined {
    const turn = this.#turn ?? this.#leaving.at(-1);
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (turn === undefined) return undefined;
    turn.waiting ??= new Deferred();
    return turn.waiting.done;
  }

  /** Hands what was kept to the log. */
  flush(): void {
    const turn = this.#turn;
    this.#turn = undefined;
    if (turn === undefined || this.#failure !== undefined) return;
    const data = turn.writer.take();
    this.#writtenBytes += data.length + TURN_BYTES;
    this.#leaving.push(turn);
    const entries = [{ kind: 'data', index: turn.index, term: 1, data } as const];
    this.#log.persist([{ group: this.#content.group, entries, state: undefined, commit: this.#durableIndex }], () => {
      this.#durableIndex = turn.index;
      this.#leaving.shift()!.waiting?.resolve();
    });
  }

  #begin(): Turn {
    this.#lastIndex += 1;
    this.#env.tasks.defer(() => this.flush());
    return {
      index: this.#lastIndex,
      since: this.#env.clock.monotonic(),
      writer: beginPart(),
      waiting: undefined,
    };
  }

  #fail(cause: Error): void {
    const message = `the disk has failed, and nothing more is written to it: ${cause.message}`;
    this.#failure = new CoreError('unavailable', message, { outcome: 'unknown', cause });
    const turns = [...this.#leaving.splice(0), ...(this.#turn === undefined ? [] : [this.#turn])];
    for (const { waiting } of turns) waiting?.reject(this.#failure);
  }
}
