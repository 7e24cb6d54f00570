/** Who is here: entries that end unless the process that made them goes on saying so. */
import { Instant, wellFormedKey } from '@quorate/patterns/base';
import { frozenJson, type Json } from '@quorate/patterns/crdt';
import { EngineError } from '../../engine-error.ts';
import type { SharedPresence, SharedPresenceChange, SharedPresent } from '../../sharing.ts';
import type { EngineEnv } from '../../world.ts';
import { orderedScriptOf, type Run } from '../client.ts';
import type { Ears } from './ears.ts';
import { FollowedRooms, type View } from './followed-rooms.ts';
import type { Places } from './places.ts';

/** Without a sign of its process an entry ends. */
const TTL_MS = 10_000;
const RENEW_MS = 3000;

const NOW = `
local time = redis.call('time')
local now = time[1] * 1000 + math.floor(time[2] / 1000)`;

/** KEYS data by entry, ends of entries; ARGV channel, room, ttl, entry, data, '1' when only its end is put off, and then when it was said, if that is known. Gives the time. */
const JOIN = orderedScriptOf(`${NOW}
for _, over in ipairs(redis.call('zrangebyscore', KEYS[2], '-inf', now)) do
  redis.call('zrem', KEYS[2], over)
  redis.call('hdel', KEYS[1], over)
end
-- A server that is full refuses only the first write of a script, and not this one.
if ARGV[6] == '1' then redis.call('pexpire', KEYS[2], ARGV[3]) end
redis.call('zadd', KEYS[2], now + ARGV[3], ARGV[4])
if ARGV[6] ~= '1' or redis.call('hexists', KEYS[1], ARGV[4]) == 0 then
  redis.call('hset', KEYS[1], ARGV[4], string.format('%.0f', tonumber(ARGV[7]) or now) .. ' ' .. ARGV[5])
  redis.pcall('publish', ARGV[1], ARGV[2])
end
for _, key in ipairs(KEYS) do redis.call('pexpire', key, ARGV[3]) end
return now`);

/** KEYS as above; ARGV channel, room, entry. */
const LEAVE = orderedScriptOf(`
redis.call('zrem', KEYS[2], ARGV[3])
if redis.call('hdel', KEYS[1], ARGV[3]) == 1 then redis.pcall('publish', ARGV[1], ARGV[2]) end
return 1`);

/** KEYS as above. Gives entry, time and data, … */
const LIST = orderedScriptOf(`${NOW}
local found = {}
for _, entry in ipairs(redis.call('zrangebyscore', KEYS[2], '(' .. now, '+inf')) do
  found[#found + 1] = entry
  found[#found + 1] = redis.call('hget', KEYS[1], entry)
end
return found`);

interface Said {
  readonly data: string;
  /** By the server's clock. An entry that was lost comes back with it, and so replaces nothing that was said later. */
  at?: string;
  isRefused?: boolean;
  isRenewing?: boolean;
}

export class RedisPresences {
  readonly ears: Ears;
  readonly followed: FollowedRooms;
  readonly #env: EngineEnv;
  readonly #run: Run;
  readonly #places: Places;
  /** Of this process, as others see it. */
  readonly #self: string;
  /** What it has said, by room and id. */
  readonly #own: Map<string, Map<string, Said>> = new Map();
  #timer: Disposable | undefined;
  #isClosed = false;

  constructor(env: EngineEnv, run: Run, places: Places, ears: Ears, self: string) {
    this.ears = ears;
    this.followed = new FollowedRooms(env, ears, places.channel, (room) => this.view(room));
    this.#env = env;
    this.#run = run;
    this.#places = places;
    this.#self = self;
  }

  async join(room: string, id: string, data: string): Promise<void> {
    if (this.#isClosed) throw new EngineError('closed', 'everything that is shared is being closed');
    const own = this.#own.get(room) ?? new Map<string, Said>();
    const [before, said]: [Said | undefined, Said] = [own.get(id), { data }];
    this.#own.set(room, own.set(id, said));
    this.#timer ??= this.#renewLater();
    try {
      said.at = await this.#say(room, id, said, '');
    } catch (error) {
      // Else the next renewal would make it true, and nobody would take it back.
      said.isRefused = error instanceof EngineError && error.outcome === 'not-applied';
      if (said.isRefused && own.get(id) === said) {
        if (before === undefined || before.isRefused === true) this.#forget(room, id);
        else own.set(id, before);
      }
      throw error;
    }
  }

  async leave(room: string, id: string): Promise<void> {
    this.#forget(room, id);
    await this.#run(LEAVE, this.#keysOf(room), [this.#places.channel, room, this.#entryOf(id)]);
  }

  /** By id; where several processes have the same one, what came last. */
  async view(room: string): Promise<Map<string, Json>> {
    const found = (await this.#run(LIST, this.#keysOf(room))) as unknown[];
    const seen = new Map<string, { readonly at: number; readonly data: Json }>();
    for (let i = 0; i < found.length; i += 2) {
      const [entry, text] = [String(found[i]), String(found[i + 1])];
      const id = entry.slice(entry.indexOf(' ') + 1);
      const at = Number(text.slice(0, text.indexOf(' ')));
      if (at >= (seen.get(id)?.at ?? 0)) seen.set(id, { at, data: JSON.parse(text.slice(text.indexOf(' ') + 1)) });
    }
    return new Map([...seen].map(([id, { data }]) => [id, data]));
  }

  /** Tells the others at once. When the server does not answer in time, the entries end by themselves. */
  async close(timeoutMs: number): Promise<void> {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
    const rooms = [...this.#own].flatMap(([room, own]) => [...own.keys()].map((id) => this.leave(room, id)));
    let timer: Disposable | undefined;
    const late = new Promise<void>((resolve) => {
      timer = this.#env.timers.at(Instant.add(this.#env.clock.monotonic(), timeoutMs), resolve);
    });
    await Promise.race([Promise.allSettled(rooms), late]);
    timer?.[Symbol.dispose]();
  }

  #forget(room: string, id: string): void {
    const own = this.#own.get(room);
    own?.delete(id);
    if (own?.size === 0) this.#own.delete(room);
  }

  #renewLater(): Disposable {
    return this.#env.timers.at(Instant.add(this.#env.clock.monotonic(), RENEW_MS), () => {
      this.#timer = this.#renewLater();
      for (const [room, own] of this.#own) for (const [id, said] of own) void this.#renew(room, id, said);
    });
  }

  /** One at a time, or they would pile up before a server that is slow. Should it be away, the next time does it. */
  async #renew(room: string, id: string, said: Said): Promise<void> {
    if (said.isRenewing === true) return;
    said.isRenewing = true;
    await this.#say(room, id, said, '1').catch(() => {});
    said.isRenewing = false;
  }

  async #say(room: string, id: string, { data, at = '' }: Said, isRenewal: '' | '1'): Promise<string> {
    const args = [this.#places.channel, room, String(TTL_MS), this.#entryOf(id), data, isRenewal, at];
    return String(await this.#run(JOIN, this.#keysOf(room), args));
  }

  #keysOf(room: string): string[] {
    const { value, index } = this.#places.of(room);
    // Its first would be the second of another room.
    return room.endsWith(':ends') ? [`${index}/data:${room}`, `${index}/ends:${room}`] : [value, `${value}:ends`];
  }

  #entryOf(id: string): string {
    return `${this.#self} ${id}`;
  }
}

export class RedisPresence<T = Json> implements SharedPresence<T> {
  readonly name: string;
  readonly #presences: RedisPresences;

  constructor(presences: RedisPresences, name: string) {
    this.#presences = presences;
    this.name = name;
  }

  async join(id: string, data?: T): Promise<void> {
    await this.#presences.join(this.name, wellFormedKey(id, 'an id'), JSON.stringify(frozenJson(data ?? null, 'data')));
  }

  async leave(id: string): Promise<void> {
    await this.#presences.leave(this.name, wellFormedKey(id, 'an id'));
  }

  async list(): Promise<SharedPresent<T>[]> {
    const view = await this.#presences.view(this.name);
    return [...view].map(([id, data]) => present<T>(id, data)).sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<SharedPresenceChange<T>> {
    return this.#presences.ears.feed(`presence "${this.name}"`, (feed) => {
      let told: View | undefined;
      return this.#presences.followed.follow(this.name, (now) => {
        if (now instanceof EngineError) {
          // A loop that runs waits for better times, as when a password is being changed.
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
    // Copies: all loops have the same view.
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
