/** Event streams in Redis. Each call is one script. `layout.ts` has the stored format. */

import type {
  StoredStreamEvent,
  StreamAppend,
  StreamExchange,
  StreamKeySearch,
  StreamNews,
  StreamRange,
  StreamRecord,
  StreamRefusal,
  StreamReminder,
  StreamSelection,
  StreamState,
  StreamStore,
  StreamWrite,
  StreamWriteResult,
} from '../../../ports/stream-store.ts';
import { Notifier } from '../../../runtime/async/notifier.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { parseTagged } from '../../support/format-tag.ts';
import type { ReleaseSubscription } from '../../support/leases/release-subscription.ts';
import type { Run } from '../client.ts';
import { QueueDirectory } from '../queues/directory.ts';
import type { Script } from '../script.ts';
import { type RedisSubscriber, subscriptionOn } from '../subscriber.ts';
import { OUTDATED, SMALL_BODY_LENGTH, streamKeys } from './layout.ts';
import * as scripts from './scripts.ts';

/** Splits a text at its first space. */
function splitNumber(text: string): [number, string] {
  const space = text.indexOf(' ');
  return [Number(text.slice(0, space)), text.slice(space + 1)];
}

const FIELDS = /^(\d+) (\d+) (\d+) (\d+) \S+ . (\S+) (.*)$/s;

function eventsOf(reply: unknown): StoredStreamEvent[] {
  const [text, ...large] = (reply as unknown[]).map(String);
  const parts = text!.split('\0');
  const events: StoredStreamEvent[] = [];
  for (let at = 0; at + 3 < parts.length; at += 4) {
    // Destructuring would allocate an iterator's result for each field.
    const fields = FIELDS.exec(parts[at + 1]!)!;
    events.push({
      id: fields[5]!,
      key: fields[6]!,
      headers: parts[at + 2]!,
      body: parts[at + 3] || (large.shift() ?? ''),
      position: Number(parts[at]),
      partition: Number(fields[1]),
      offset: Number(fields[2]),
      version: Number(fields[4]),
      timeMs: Number(fields[3]),
    });
  }
  return events;
}

function stateOf(reply: string): StreamState {
  const [nowMs, head, offsets, isVersioned, ...rest] = reply.split('\0');
  const records: StreamRecord[] = [];
  for (let at = 0; at < rest.length; at += 2) {
    const [slot, set] = splitNumber(rest[at]!);
    const [version, value] = splitNumber(rest[at + 1]!);
    records.push({ set, slot, version, value });
  }
  return {
    nowMs: Number(nowMs),
    head: Number(head),
    offsets: parseTagged(offsets!),
    isVersioned: isVersioned === '1',
    hasUnsequenced: false,
    records,
  };
}

const rangeArguments = ({ partition, after, limit }: StreamRange): string[] =>
  [partition ?? '', after, limit].map(String);

export class RedisStreams implements StreamStore {
  readonly pipelines: boolean = true;
  readonly #run: Run;
  readonly #prefix: string;
  /** The name of the wake-up channel, and of the list of streams. */
  readonly #channel: string;
  readonly #reminders: string;
  readonly #directory: QueueDirectory;
  readonly #subscriber: RedisSubscriber | undefined;
  #subscription: ReleaseSubscription | undefined;
  /** Without a subscriber, this wakes at least the consumers of this coordinator. */
  readonly #local = new Notifier();
  /** The streams that are being moved from format 1. */
  readonly #upgrades = new Map<string, Promise<void>>();

  constructor(env: EngineEnv, run: Run, prefix: string, subscriber: RedisSubscriber | undefined) {
    this.#run = run;
    this.#prefix = prefix;
    this.#channel = `{${prefix}}:streams`;
    this.#reminders = `{${prefix}}:stream-reminders`;
    const keyOf = (stream: string): string => streamKeys(prefix, stream)[0]!;
    this.#directory = new QueueDirectory(env, run, prefix, { key: this.#channel, keyOf });
    this.#subscriber = subscriber;
  }

  async #call(script: Script, stream: string, args: string[]): Promise<string> {
    return String(await this.#reply(script, stream, args));
  }

  async #reply(script: Script, stream: string, args: string[]): Promise<unknown> {
    const reply = await this.#run(script, streamKeys(this.#prefix, stream), args);
    if (Array.isArray(reply) || String(reply) !== OUTDATED) return reply;
    const upgrade = this.#upgrades.getOrInsertComputed(stream, () =>
      this.#upgrade(stream).finally(() => this.#upgrades.delete(stream)),
    );
    await upgrade;
    return this.#reply(script, stream, args);
  }

  async #upgrade(stream: string): Promise<void> {
    await this.remind(stream, 0);
    while ((await this.#call(scripts.UPGRADE, stream, [])) === '1');
  }

  async create(stream: string, partitions: number): Promise<void> {
    await this.#call(scripts.CREATE, stream, [String(partitions)]);
    await this.#directory.register(stream, true);
  }

  async append(stream: string, append: StreamAppend): Promise<StreamRefusal | undefined> {
    const { follows = '', partitions, isVersioned, expectedVersion = '' } = append;
    const args = [this.#channel, stream, append.mayRepeat ? append.id : '-', follows, String(partitions)];
    const given: unknown[] = [];
    const fingerprints: [string, string][] = [];
    for (const { id, isUnique, fingerprint, key, hash } of append.events) {
      given.push(hash, key, isUnique ? id : false);
      if (fingerprint !== undefined) fingerprints.push([id, fingerprint]);
    }
    args.push(isVersioned ? '1' : '', String(expectedVersion), JSON.stringify(given));
    args.push(fingerprints.length === 0 ? '' : JSON.stringify(Object.fromEntries(fingerprints)));
    for (const { id, isUnique, key, headers, body } of append.events) {
      const start = `${isUnique ? 'u' : '-'} ${id} ${key}\0${headers}\0`;
      if (body.length > SMALL_BODY_LENGTH) args.push(start, body);
      else args.push(start + body);
    }
    const reply = await this.#call(scripts.APPEND, stream, args);
    if (reply === 'early' || reply === 'unversioned') return { kind: reply };
    if (reply.startsWith('{')) return { kind: 'used', used: new Map(Object.entries(JSON.parse(reply))) };
    if (reply !== 'stored' && reply !== 'created') return { kind: 'version', version: Number(reply) };
    this.#local.notify(stream);
    await this.#directory.register(stream, reply === 'created');
    return undefined;
  }

  async load(stream: string, selections: readonly StreamSelection[]): Promise<StreamState> {
    return stateOf(await this.#call(scripts.LOAD, stream, [JSON.stringify(selections)]));
  }

  async read(stream: string, ranges: readonly StreamRange[], sizeMax: number): Promise<readonly StoredStreamEvent[]> {
    return eventsOf(await this.#reply(scripts.READ, stream, [String(sizeMax), ...ranges.flatMap(rangeArguments)]));
  }

  async find(stream: string, { key, beyond, isReversed, limit }: StreamKeySearch): Promise<readonly number[]> {
    const args = [key, String(beyond), String(limit), isReversed ? '1' : ''];
    return JSON.parse(`[${await this.#call(scripts.FIND, stream, args)}]`);
  }

  async swap(stream: string, writes: readonly StreamWrite[], wakes: boolean): Promise<readonly boolean[]> {
    return (await this.exchange(stream, { writes, wakes, selections: [] })).results.map(Boolean);
  }

  async exchange(
    stream: string,
    { headerVersion, writes, wakes, selections }: Omit<StreamExchange, 'headerVersion'> & { headerVersion?: number },
  ): Promise<{ results: StreamWriteResult[]; state: StreamState }> {
    const args = [wakes ? this.#channel : '', stream, String(headerVersion ?? ''), JSON.stringify(selections)];
    for (const { set, slot, expected, version, value, thenRead } of writes) {
      args.push(`${slot} ${set}`, String(expected), value === undefined ? '' : `${version} ${value}`);
      args.push(thenRead === undefined ? '' : rangeArguments(thenRead).join(' '));
    }
    const replies = (await this.#run(scripts.EXCHANGE, streamKeys(this.#prefix, stream), args)) as unknown[];
    if (wakes) this.#local.notify(stream);
    const state = stateOf(String(replies.pop()));
    return { results: replies.map((reply) => (Array.isArray(reply) ? eventsOf(reply) : String(reply) === '1')), state };
  }

  async trim(stream: string, through: number, headerVersion: number): Promise<void> {
    await this.#call(scripts.TRIM, stream, [String(through), String(headerVersion)]);
  }

  async remove(stream: string, head: number, headerVersion: number): Promise<boolean> {
    if ((await this.#call(scripts.REMOVE, stream, [String(head), String(headerVersion)])) !== '1') return false;
    await this.#run(scripts.UNLIST, [this.#channel], [stream]);
    // Another process may have created it again meanwhile.
    if ((await this.load(stream, [])).offsets.length > 0) await this.#directory.register(stream, true);
    return true;
  }

  names(): Promise<readonly string[]> {
    return this.#directory.names();
  }

  async remind(stream: string, atMs: number): Promise<void> {
    await this.#run(scripts.REMIND, [this.#reminders], [String(atMs), stream, '1']);
  }

  async forget(stream: string, atMs: number): Promise<void> {
    await this.#run(scripts.REMIND, [this.#reminders], [String(atMs), stream, '0']);
  }

  async reminders(): Promise<{ nowMs: number; earliest: StreamReminder[] }> {
    const [nowMs, ...members] = ((await this.#run(scripts.REMINDERS, [this.#reminders])) as unknown[]).map(String);
    return { nowMs: Number(nowMs), earliest: members.map(splitNumber).map(([atMs, stream]) => ({ stream, atMs })) };
  }

  async *wakeups(stream: string, signal: AbortSignal): AsyncGenerator<StreamNews | undefined, void> {
    if (this.#subscriber === undefined) return yield* this.#local.listen(stream, signal);
    this.#subscription ??= subscriptionOn(this.#subscriber, this.#channel);
    await this.#subscription.start();
    // Events may have been appended before the subscription.
    yield undefined;
    for await (const detail of this.#subscription.detailsOf(stream, signal)) {
      const [partition, offset] = detail?.split(' ') ?? [];
      yield offset === undefined ? undefined : { partition: Number(partition), offset: Number(offset) };
    }
  }
}
