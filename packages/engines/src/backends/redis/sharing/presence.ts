/** Presence: entries that expire unless the process that created them keeps renewing them. */

import { readFileSync } from 'node:fs';
import { after, waitAtMost } from '@quorate/env/async';
import { wellFormedKey } from '@quorate/patterns/base';
import type { Json } from '@quorate/patterns/crdt';
import type { SharedPresence, SharedPresenceChange, SharedPresent } from '../../../ports/sharing.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { checkCalls } from '../../../runtime/validation/arguments.ts';
import type { Values } from '../../../runtime/values/values.ts';
import type { ConnectionEpoch, Run } from '../client.ts';
import { orderedScriptOf, type Script } from '../script.ts';
import type { Feeds } from './feeds.ts';
import { FollowedRooms } from './followed-rooms.ts';
import { jsonIn, textOf } from './json-values.ts';
import { KeyOrder } from './key-order.ts';
import { NOW } from './now.ts';
import type { View } from './rejoin-grace.ts';
import { ROOM } from './signatures.ts';
import type { StoreKeys } from './store-keys.ts';
import type { StoreParts } from './stores.ts';
import { ONCE_ONLY, type Writer } from './writer.ts';

/** An entry expires after this time without a renewal. */
const TTL_MS = 10_000;
const RENEW_MS = 3000;
/** Replaces the time of a join whose outcome is unknown. */
const UNKNOWN = '?';

const JOIN = orderedScriptOf(
  NOW,
  ONCE_ONLY,
  { UNKNOWN },
  readFileSync(new URL('./lua/presence/join.lua', import.meta.url), 'utf8'),
);

const LEAVE = orderedScriptOf(ONCE_ONLY, readFileSync(new URL('./lua/presence/leave.lua', import.meta.url), 'utf8'));

const LIST = orderedScriptOf(NOW, readFileSync(new URL('./lua/presence/list.lua', import.meta.url), 'utf8'));

interface OwnEntry {
  readonly data: string;
  /**
   * The time of the join, by the server's clock. A lost entry is restored with it, and so cannot replace a later join.
   */
  at?: string;
  /** The entry that applies if this one is refused. */
  before?: OwnEntry | undefined;
  isRefused?: boolean;
  isRenewing?: boolean;
  /** The error of the last renewal. */
  failure?: unknown;
}

export class RedisPresences {
  readonly feeds: Feeds;
  readonly values: Values;
  readonly followed: FollowedRooms;
  readonly #env: EngineEnv;
  readonly #run: Run;
  readonly #storeKeys: StoreKeys;
  /** This process, which others know by its `actor`. */
  readonly #writer: Writer;
  /** Orders the changes to one id in one room. */
  readonly #order: KeyOrder = new KeyOrder();
  readonly #epoch: ConnectionEpoch;
  /** This process's entries, by room and id. */
  readonly #own: Map<string, Map<string, OwnEntry>> = new Map();
  #timer: Disposable | undefined;
  #isClosed = false;
  /** Cleared after the first refusal, because each one is logged by the server. */
  #mayAskInfo = true;

  constructor({ env, run, warnings, values, feeds, writer, epoch }: StoreParts, storeKeys: StoreKeys) {
    this.values = values;
    this.feeds = feeds;
    this.followed = new FollowedRooms({ env, warnings }, feeds, storeKeys.channel, (room) =>
      this.view(room, this.#mayAskInfo),
    );
    this.#env = env;
    this.#run = run;
    this.#storeKeys = storeKeys;
    this.#writer = writer;
    this.#epoch = epoch;
  }

  async join(room: string, id: string, data: string): Promise<void> {
    if (this.#isClosed) throw new EngineError('closed', 'the coordinator is closing or has been closed');
    const own = this.#own.get(room) ?? new Map<string, OwnEntry>();
    const joining: OwnEntry = { data, before: own.get(id) };
    this.#own.set(room, own.set(id, joining));
    this.#timer ??= this.#renewLater();
    try {
      joining.at = await this.#say(room, id, joining, '');
    } catch (error) {
      // Undo a refused join. Otherwise the next renewal would apply it, and the caller would never leave.
      joining.isRefused = error instanceof EngineError && error.outcome === 'not-applied';
      if (!joining.isRefused) joining.at = UNKNOWN;
      if (joining.isRefused && own.get(id) === joining) {
        let { before } = joining;
        while (before?.isRefused === true) before = before.before;
        if (before === undefined) this.#forget(room, id);
        else own.set(id, before);
      }
      throw error;
    } finally {
      if (joining.isRefused !== true) joining.before = undefined;
    }
  }

  async leave(room: string, id: string): Promise<void> {
    this.#forget(room, id);
    await this.#change(LEAVE, room, id, [this.#entryOf(id)]);
  }

  /** Returns the members by id. If several processes use one id, the latest join wins. */
  async view(room: string, asksHistory: boolean = false): Promise<Map<string, Json>> {
    const joined = [...(this.#own.get(room) ?? [])].filter(([, { at }]) => at !== undefined && at !== UNKNOWN);
    const found = (await this.#run(LIST, this.#keysOf(room), asksHistory ? ['1'] : [])) as unknown[];
    const history = asksHistory ? String(found.pop()) : undefined;
    if (history === '') this.#mayAskInfo = false;
    else if (history !== undefined) this.followed.readFrom(room, history);
    const seen = new Map<string, { readonly at: number; readonly data: Json }>();
    for (let i = 0; i < found.length; i += 2) {
      const [entry, text] = [String(found[i]), String(found[i + 1])];
      const id = entry.slice(entry.indexOf(' ') + 1);
      const at = Number(text.slice(0, text.indexOf(' ')));
      if (at >= (seen.get(id)?.at ?? 0))
        seen.set(id, { at, data: jsonIn(this.values, text.slice(text.indexOf(' ') + 1)) });
    }
    const [, lost] = joined.find(([id, joining]) => !seen.has(id) && this.#own.get(room)?.get(id) === joining) ?? [];
    // Whatever made this process's entry expire has affected the others too.
    if (lost?.failure !== undefined) throw lost.failure;
    if (lost !== undefined) this.followed.resubscribe(room);
    return new Map([...seen].map(([id, { data }]) => [id, data]));
  }

  /** Leaves all rooms. If the server does not respond in time, the entries expire. */
  async close(timeoutMs: number): Promise<void> {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
    const rooms = [...this.#own].flatMap(([room, own]) => [...own.keys()].map((id) => this.leave(room, id)));
    await waitAtMost(this.#env, timeoutMs, Promise.allSettled(rooms));
  }

  #forget(room: string, id: string): void {
    const own = this.#own.get(room);
    own?.delete(id);
    if (own?.size === 0) this.#own.delete(room);
  }

  #renewLater(): Disposable {
    return after(this.#env, RENEW_MS, () => {
      this.#timer = this.#renewLater();
      for (const [room, own] of this.#own) for (const [id, joining] of own) void this.#renew(room, id, joining);
    });
  }

  /**
   * One renewal at a time per entry, so that they cannot pile up on a slow server. A failed one is repeated at the next
   * interval.
   */
  async #renew(room: string, id: string, joining: OwnEntry): Promise<void> {
    if (joining.isRenewing === true) return;
    joining.isRenewing = true;
    const wasUnknown = joining.at === UNKNOWN;
    joining.failure = await this.#say(room, id, joining, '1').then(
      (at) => {
        if (wasUnknown) joining.at = at;
      },
      (error: unknown) => error,
    );
    if (joining.failure !== undefined) this.followed.resubscribe(room);
    joining.isRenewing = false;
  }

  async #say(room: string, id: string, { data, at = '' }: OwnEntry, isRenewal: '' | '1'): Promise<string> {
    const answer = await this.#change(JOIN, room, id, [String(TTL_MS), this.#entryOf(id), data, isRenewal, at]);
    const [joinedAt = '', isNew] = String(answer).split(' ');
    if (isNew && isRenewal) this.followed.resubscribe(room);
    return joinedAt;
  }

  #change(script: Script, room: string, id: string, args: readonly string[]): Promise<unknown> {
    const keys = [...this.#keysOf(room), `${this.#storeKeys.of(room).index}/${this.#writer.actor}`];
    const send = (numbers: readonly string[]): Promise<unknown> =>
      this.#run(script, keys, [this.#storeKeys.channel, room, ...args, ...numbers]);
    const group = this.#epoch();
    return this.#order.run(JSON.stringify([room, id]), group, () => this.#writer.numbered(send));
  }

  #keysOf(room: string): string[] {
    const { value, index } = this.#storeKeys.of(room);
    // The data key of such a room would collide with the expiry key of another.
    return room.endsWith(':ends') ? [`${index}/data:${room}`, `${index}/ends:${room}`] : [value, `${value}:ends`];
  }

  #entryOf(id: string): string {
    return `${this.#writer.actor} ${id}`;
  }
}

export class RedisPresence<T = Json> implements SharedPresence<T> {
  static {
    checkCalls(RedisPresence, ROOM);
  }

  readonly name: string;
  readonly #presences: RedisPresences;

  constructor(presences: RedisPresences, name: string) {
    this.#presences = presences;
    this.name = name;
  }

  async join(id: string, data?: T): Promise<void> {
    const { values } = this.#presences;
    const member = wellFormedKey(id, 'an id');
    const text = textOf(values, data ?? null, 'data');
    await values.beforeWrite(() => this.#presences.join(this.name, member, text));
  }

  async leave(id: string): Promise<void> {
    const member = wellFormedKey(id, 'an id');
    // It must not overtake a `join()` that waits for the check.
    await this.#presences.values.beforeWrite(() => this.#presences.leave(this.name, member));
  }

  async list(): Promise<SharedPresent<T>[]> {
    const view = await this.#presences.view(this.name);
    return [...view].map(([id, data]) => present<T>(id, data)).sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<SharedPresenceChange<T>> {
    return this.#presences.feeds.feed(`presence "${this.name}"`, (feed) => {
      let told: View | undefined;
      return this.#presences.followed.follow(this.name, (now) => {
        if (now instanceof EngineError) {
          // An iterator that has started waits for the error to end, for example during a password change.
          if (told === undefined && now.code === 'refused') feed.fail(now);
          return;
        }
        const change = changeOf<T>(told ?? new Map(), now);
        const isNews = told === undefined || Object.values(change).some((who) => who.length > 0);
        told = now;
        if (isNews) feed.push(change);
      });
    });
  }
}

function changeOf<T>(before: View, now: View): SharedPresenceChange<T> {
  const of = (view: View, isMeant: (id: string) => boolean): SharedPresent<T>[] =>
    // Copy the data, because all iterators share one view.
    [...view].flatMap(([id, data]) => (isMeant(id) ? [present<T>(id, structuredClone(data))] : []));
  const isOther = (id: string): boolean => JSON.stringify(before.get(id)) !== JSON.stringify(now.get(id));
  return {
    joined: of(now, (id) => !before.has(id)),
    left: of(before, (id) => !now.has(id)),
    changed: of(now, (id) => before.has(id) && isOther(id)),
  };
}

function present<T>(id: string, data: Json): SharedPresent<T> {
  return { id, data: data === null ? undefined : (data as T) };
}
