/** One stream in the backend, as one coordinator sees it. All requests of the feature pass through it. */
import type { StoredStreamEvent, StreamRange, StreamStore, StreamWrite } from '../../../ports/stream-store.ts';
import { backoff, retry } from '../../../runtime/async/retry.ts';
import { withTimeout } from '../../../runtime/async/time.ts';
import type { Context } from '../../../runtime/context.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { PARTITIONS_DEFAULT, type StreamSettings } from '../options.ts';
import { HEADER, type Header, Snapshot, writeOf } from './records.ts';

/** The bodies of one read stop at this size. */
export const READ_MAX_BYTES: number = 2 ** 20;
/** With their pauses, these take about ten seconds. */
const CONFLICTS_MAX = 60;
/** Groups that start together conflict over the header, and each attempt lets one of them in. These need no pause. */
const CONFLICTS_WITHOUT_PAUSE = 10;
const CONFLICT: unique symbol = Symbol('conflict');

export function streamStoreOf<Tx>({ backend }: Context<Tx>): StreamStore<Tx> {
  if (backend.streams !== undefined) return backend.streams;
  const message = `${backend.name} does not support event streams: use postgres(), mysql(), sqlite(), redis(), quorate() or memory()`;
  throw new EngineError('unsupported', message);
}

export const noTransactions = <Tx>({ backend }: Context<Tx>): EngineError =>
  new EngineError('unsupported', `streams on ${backend.name} cannot take part in a transaction`);

export const deadLettersOf = (stream: string, group: string): string => `${stream}/dead/${group}`;

export class Log<Tx> {
  readonly context: Context<Tx>;
  readonly name: string;
  readonly store: StreamStore<Tx>;
  readonly settings: StreamSettings;
  /** The stream's partition count, once it is known. */
  #partitions: number | undefined;
  #opened: Promise<void> | undefined;

  constructor(context: Context<Tx>, name: string, settings: StreamSettings) {
    this.context = context;
    this.name = name;
    this.store = streamStoreOf(context);
    this.settings = settings;
  }

  /** The partition count to create the stream with. Throws `mismatch` if the stream is known to have another. */
  get partitions(): number {
    const [wanted, actual] = [this.settings.partitions, this.#partitions];
    if (wanted === undefined || actual === undefined || wanted === actual) return wanted ?? PARTITIONS_DEFAULT;
    const message = `stream ${this.name} has ${actual} partitions, not ${wanted}: remove the option, or use a new stream`;
    throw new EngineError('mismatch', message);
  }

  request<T>(send: (store: StreamStore<Tx>) => Promise<T>, timeoutMs: number = this.settings.timeoutMs): Promise<T> {
    return withTimeout(this.context.env, timeoutMs, `request for stream ${this.name}`, () => send(this.store));
  }

  /** Creates the stream if necessary, and stores the retention that the application has set. */
  open(): Promise<void> {
    this.#opened ??= this.#open().catch((error: unknown) => {
      this.#opened = undefined;
      throw error;
    });
    return this.#opened;
  }

  async #open(): Promise<void> {
    if ((await this.find()) === undefined) await this.request((store) => store.create(this.name, this.partitions));
    if ((this.settings.keepMs ?? this.settings.keepMaxMs ?? this.settings.partitions) === undefined) return;
    await this.changeHeader(({ header: { value } }) => {
      const { keepMs = value.keepMs, keepMaxMs = value.keepMaxMs } = this.settings;
      return keepMs === value.keepMs && keepMaxMs === value.keepMaxMs ? undefined : { ...value, keepMs, keepMaxMs };
    });
  }

  /** Returns undefined if the stream does not exist. */
  async find(sets: readonly string[] = []): Promise<Snapshot | undefined> {
    const state = await this.request((store) => store.load(this.name, [HEADER, ...sets]));
    if (state === undefined) return undefined;
    this.#partitions = state.offsets.length;
    void this.partitions;
    return new Snapshot(this.name, state);
  }

  async load(sets: readonly string[] = []): Promise<Snapshot> {
    const snapshot = await this.find(sets);
    if (snapshot !== undefined) return snapshot;
    // The next `open` creates it again.
    this.#opened = undefined;
    throw new EngineError('refused', `there is no stream named ${this.name}`, { reason: 'not-found' });
  }

  /** Numbers one page of committed events. Returns whether more are left. */
  async sequence(): Promise<boolean> {
    return this.store.sequence !== undefined && this.request((store) => store.sequence!(this.name));
  }

  /** Like `load`, but every event that was committed before the call has its position. */
  async loadLatest(sets: readonly string[] = []): Promise<Snapshot> {
    const snapshot = await this.load(sets);
    if (!snapshot.state.hasUnsequenced) return snapshot;
    while (await this.sequence()) this.context.shutdown.closed.throwIfAborted();
    return this.load(sets);
  }

  read(range: StreamRange): Promise<readonly StoredStreamEvent[]> {
    return this.request((store) => store.read(this.name, range));
  }

  /** Returns the event after an offset or position, without its body. */
  async peek(partition: number | undefined, after: number): Promise<StoredStreamEvent | undefined> {
    return (await this.read({ partition, after, limit: 1, sizeMax: 0 }))[0];
  }

  async swap(writes: readonly StreamWrite[], wakes: boolean = false): Promise<readonly boolean[]> {
    return writes.length === 0 ? [] : this.request((store) => store.swap(this.name, writes, wakes));
  }

  /** Applies the writes that `plan` returns, and plans again with a new snapshot until none of them conflicts. */
  change(
    sets: readonly string[],
    plan: (snapshot: Snapshot) => readonly StreamWrite[] | Promise<readonly StreamWrite[]>,
  ): Promise<void> {
    const { env } = this.context;
    const attempt = async (number: number): Promise<void> => {
      if (!(await this.swap(await plan(await this.load(sets)), true)).includes(false)) return;
      if (number < CONFLICTS_MAX) throw CONFLICT;
      const message = `stream ${this.name} could not be changed: a consumer may be paused in a transaction, so try again`;
      throw new EngineError('timed-out', message);
    };
    const pauseMs = backoff(env, { baseMs: 2, capMs: 300, jitter: { kind: 'equal' } });
    const delayMs = (conflicts: number): number =>
      conflicts <= CONFLICTS_WITHOUT_PAUSE ? 0 : pauseMs(conflicts - CONFLICTS_WITHOUT_PAUSE);
    return retry(env, attempt, { delayMs, retryIf: (error) => error === CONFLICT });
  }

  /** @param next Returns undefined to leave the header as it is. */
  changeHeader(next: (snapshot: Snapshot) => Header | undefined | Promise<Header | undefined>): Promise<void> {
    return this.change([], async (snapshot) => {
      const header = await next(snapshot);
      return header === undefined ? [] : [writeOf(this.context.env, snapshot.header, header)];
    });
  }
}

export function trimmedError(stream: string, what: string, earliest?: number): EngineError {
  const where = earliest === undefined ? '' : `, at position ${earliest}`;
  const message = `retention has deleted ${what} from stream ${stream}: continue at the earliest event that is kept${where}`;
  return new EngineError('refused', message, { reason: 'trimmed' });
}
