/** Event streams in Redis. Each call is one script. `scripts.ts` has the stored format. */
import type {
  StoredStreamEvent,
  StreamAppend,
  StreamRange,
  StreamRecord,
  StreamState,
  StreamStore,
  StreamWrite,
} from '../../../ports/stream-store.ts';
import { Notifier } from '../../../runtime/async/notifier.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import type { ReleaseSubscription } from '../../support/release-subscription.ts';
import type { Run, Script } from '../client.ts';
import { QueueDirectory } from '../queues/directory.ts';
import { type RedisSubscriber, turnsOn } from '../subscriber.ts';
import * as scripts from './scripts.ts';

/** Splits a text at its first space. */
function splitNumber(text: string): [number, string] {
  const space = text.indexOf(' ');
  return [Number(text.slice(0, space)), text.slice(space + 1)];
}

function eventOf(field: string, fields: string, headers: string, body: string): StoredStreamEvent {
  const [partition, offset] = splitNumber(field);
  const [position, afterPosition] = splitNumber(fields);
  const [timeMs, rest] = splitNumber(afterPosition);
  const space = rest.indexOf(' ');
  const [id, key] = [rest.slice(0, space), rest.slice(space + 1)];
  return { id, key, body, headers, position, partition, offset: Number(offset), timeMs };
}

export class RedisStreams implements StreamStore {
  readonly #run: Run;
  readonly #prefix: string;
  readonly #channel: string;
  readonly #directory: QueueDirectory;
  readonly #subscriber: RedisSubscriber | undefined;
  #subscription: ReleaseSubscription | undefined;
  /** Without a subscriber, this wakes at least the consumers of this coordinator. */
  readonly #local = new Notifier();

  constructor(env: EngineEnv, run: Run, prefix: string, subscriber: RedisSubscriber | undefined) {
    this.#run = run;
    this.#prefix = prefix;
    this.#channel = `{${prefix}}:streams`;
    const keyOf = (stream: string): string => scripts.streamKeys(prefix, stream)[0]!;
    this.#directory = new QueueDirectory(env, run, prefix, { key: `{${prefix}}:streams`, keyOf });
    this.#subscriber = subscriber;
  }

  async #call(script: Script, stream: string, args: string[]): Promise<string> {
    return String(await this.#run(script, scripts.streamKeys(this.#prefix, stream), args));
  }

  async create(stream: string, partitions: number): Promise<void> {
    await this.#call(scripts.CREATE, stream, [String(partitions)]);
    await this.#directory.register(stream, true);
  }

  async append(stream: string, { id: appendId = '', partitions, events }: StreamAppend): Promise<void> {
    const args = [this.#channel, stream, appendId, String(partitions)];
    for (const { id, key, hash, headers, body } of events) args.push(String(hash), `${id} ${key}\0${headers}\0${body}`);
    await this.#call(scripts.APPEND, stream, args);
    this.#local.notify(stream);
    await this.#directory.register(stream, false);
  }

  async load(stream: string, sets: readonly string[]): Promise<StreamState | undefined> {
    const [nowMs, head, offsets, ...rest] = (await this.#call(scripts.LOAD, stream, [...sets])).split('\0');
    if (offsets === undefined) return undefined;
    const records: StreamRecord[] = [];
    for (let at = 0; at < rest.length; at += 2) {
      const [[slot, set], [version, value]] = [splitNumber(rest[at]!), splitNumber(rest[at + 1]!)];
      records.push({ set, slot, version, value });
    }
    return { nowMs: Number(nowMs), head: Number(head), offsets: JSON.parse(offsets), hasUnsequenced: false, records };
  }

  async read(stream: string, { partition, after, limit, sizeMax }: StreamRange): Promise<readonly StoredStreamEvent[]> {
    const parts = (await this.#call(scripts.READ, stream, [partition ?? '', after, limit, sizeMax].map(String))).split(
      '\0',
    );
    const events: StoredStreamEvent[] = [];
    for (let at = 0; at + 3 < parts.length; at += 4)
      events.push(eventOf(parts[at]!, parts[at + 1]!, parts[at + 2]!, parts[at + 3]!));
    return events;
  }

  async swap(stream: string, writes: readonly StreamWrite[], wakes: boolean): Promise<readonly boolean[]> {
    const args = [wakes ? this.#channel : '', stream];
    for (const { set, slot, expected, version, value } of writes)
      args.push(`${slot} ${set}`, String(expected), value === undefined ? '' : `${version} ${value}`);
    const applied = await this.#call(scripts.SWAP, stream, args);
    if (wakes) this.#local.notify(stream);
    return Array.from(applied, (digit) => digit === '1');
  }

  async trim(stream: string, through: number): Promise<void> {
    await this.#call(scripts.TRIM, stream, [String(through)]);
  }

  names(): Promise<readonly string[]> {
    return this.#directory.names();
  }

  async *wakeups(stream: string, signal: AbortSignal): AsyncGenerator<void, void> {
    if (this.#subscriber === undefined) return yield* this.#local.listen(stream, signal);
    this.#subscription ??= turnsOn(this.#subscriber, this.#channel);
    await this.#subscription.start();
    // Events may have been appended before the subscription.
    yield;
    yield* this.#subscription.of(stream, signal);
  }
}
