/** Who is here: entries that end unless the process that made them goes on saying so. */
import { Instant, wellFormedKey } from '@quorate/patterns/base';
import { frozenJson, type Json } from '@quorate/patterns/crdt';
import type { SharedPresence, SharedPresenceChange, SharedPresent } from '../../../ports/sharing.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { orderedScriptOf, type Run, type Script, type Stretch } from '../client.ts';
import type { Ears } from './ears.ts';
import { FollowedRooms } from './followed-rooms.ts';
import { KeyOrder } from './key-order.ts';
import type { Places } from './places.ts';
import type { View } from './spared.ts';
import type { StoreParts } from './stores.ts';
import { onceOnly, type Writer } from './writer.ts';

/** Without a sign of its process an entry ends. */
const TTL_MS = 10_000;
const RENEW_MS = 3000;
/** In place of the time of a join that may not have arrived. */
const UNKNOWN = '?';

const NOW = `
local time = redis.call('time')
local now = time[1] * 1000 + math.floor(time[2] / 1000)`;

/**
 * KEYS data by entry, ends of entries, the writer's numbers; ARGV channel, room, ttl, entry, data, '1' when only its end is put off, and then when it was said, if that is
 * known. Gives when it was said, in milliseconds with three decimals: two joins may follow each other within one. After it `new`, if there was no such entry.
 */
const JOIN = orderedScriptOf(`${NOW}
local function join()${onceOnly(`
for _, over in ipairs(redis.call('zrangebyscore', KEYS[2], '-inf', now)) do
  redis.call('zrem', KEYS[2], over)
  redis.call('hdel', KEYS[1], over)
end
-- A server that is full refuses only the first write of a script, and not this one.
if ARGV[6] == '1' then redis.call('pexpire', KEYS[2], ARGV[3]) end
redis.call('zadd', KEYS[2], now + ARGV[3], ARGV[4])
-- A server that has gone back to an earlier state has none, or an earlier one.
local had, data = string.match(redis.call('hget', KEYS[1], ARGV[4]) or '-1 ', '^(%S*) (.*)')
if ARGV[6] ~= '1' or tonumber(had) < (tonumber(ARGV[7]) or 0) or (ARGV[7] == '${UNKNOWN}' and data ~= ARGV[5]) then
  -- The clock may have been set back. No entry is named 'last'.
  local last = tonumber(redis.call('hget', KEYS[1], 'last') or 0)
  local at = tonumber(ARGV[7]) or math.max(now + time[2] % 1000 / 1000, last + 0.002)
  local function written(ms) return string.format('%.3f', ms) end
  redis.call('hset', KEYS[1], ARGV[4], written(at) .. ' ' .. ARGV[5], 'last', written(math.max(at, last)))
  redis.pcall('publish', ARGV[1], ARGV[2])
end
for key = 1, 2 do redis.call('pexpire', KEYS[key], ARGV[3]) end`)}
end
local was = redis.call('hget', KEYS[1], ARGV[4]) and '' or ' new'
join()
return string.match(redis.call('hget', KEYS[1], ARGV[4]) or '', '^%S*') .. was`);

/** KEYS as above; ARGV channel, room, entry. */
const LEAVE = orderedScriptOf(
  onceOnly(
    `redis.call('zrem', KEYS[2], ARGV[3])
if redis.call('hdel', KEYS[1], ARGV[3]) == 1 then redis.pcall('publish', ARGV[1], ARGV[2]) end`,
    'pcall',
  ),
);

/** KEYS data by entry, ends of entries. Gives entry, time and data, …; with any ARGV then the server's replication id, or '' where this user may not ask. */
const LIST = orderedScriptOf(`${NOW}
local found = {}
for _, entry in ipairs(redis.call('zrangebyscore', KEYS[2], '(' .. now, '+inf')) do
  found[#found + 1] = entry
  found[#found + 1] = redis.call('hget', KEYS[1], entry)
end
-- Nobody can stay on a server that takes no writes. No entry has an empty name.
if #found == 0 or #found < 2 * redis.call('zcard', KEYS[2]) then
  local tried = redis.pcall('zrem', KEYS[2], '')
  local why = type(tried) == 'table' and (string.match(tried.err, 'MISCONF.*') or string.match(tried.err, 'NOREPLICAS.*'))
  if why then return redis.error_reply(why) end
end
if ARGV[1] then
  local info = redis.pcall('info', 'replication')
  found[#found + 1] = type(info) == 'string' and string.match(info, 'master_replid:(%x+)') or ''
end
return found`);

interface Said {
  readonly data: string;
  /** By the server's clock. An entry that was lost comes back with it, and so replaces nothing that was said later. */
  at?: string;
  /** What counts if this is refused. */
  before?: Said | undefined;
  isRefused?: boolean;
  isRenewing?: boolean;
  /** Of the last renewal. */
  failure?: unknown;
}

export class RedisPresences {
  readonly ears: Ears;
  readonly followed: FollowedRooms;
  readonly #env: EngineEnv;
  readonly #run: Run;
  readonly #places: Places;
  /** This process; others see its `actor`. */
  readonly #writer: Writer;
  /** Of what is said about one id in one room. */
  readonly #order: KeyOrder = new KeyOrder();
  readonly #stretch: Stretch;
  /** What it has said, by room and id. */
  readonly #own: Map<string, Map<string, Said>> = new Map();
  #timer: Disposable | undefined;
  #isClosed = false;
  /** Each refusal would count in the server's log of them. */
  #mayAskInfo = true;

  constructor({ env, run, ears, writer, stretch }: StoreParts, places: Places) {
    this.ears = ears;
    this.followed = new FollowedRooms(env, ears, places.channel, (room) => this.view(room, this.#mayAskInfo));
    this.#env = env;
    this.#run = run;
    this.#places = places;
    this.#writer = writer;
    this.#stretch = stretch;
  }

  async join(room: string, id: string, data: string): Promise<void> {
    if (this.#isClosed) throw new EngineError('closed', 'the coordinator is closing or has been closed');
    const own = this.#own.get(room) ?? new Map<string, Said>();
    const said: Said = { data, before: own.get(id) };
    this.#own.set(room, own.set(id, said));
    this.#timer ??= this.#renewLater();
    try {
      said.at = await this.#say(room, id, said, '');
    } catch (error) {
      // Else the next renewal would make it true, and nobody would take it back.
      said.isRefused = error instanceof EngineError && error.outcome === 'not-applied';
      if (!said.isRefused) said.at = UNKNOWN;
      if (said.isRefused && own.get(id) === said) {
        let { before } = said;
        while (before?.isRefused === true) before = before.before;
        if (before === undefined) this.#forget(room, id);
        else own.set(id, before);
      }
      throw error;
    } finally {
      if (said.isRefused !== true) said.before = undefined;
    }
  }

  async leave(room: string, id: string): Promise<void> {
    this.#forget(room, id);
    await this.#change(LEAVE, room, id, [this.#entryOf(id)]);
  }

  /** By id; where several processes have the same one, what came last. */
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
      if (at >= (seen.get(id)?.at ?? 0)) seen.set(id, { at, data: JSON.parse(text.slice(text.indexOf(' ') + 1)) });
    }
    const [, lost] = joined.find(([id, said]) => !seen.has(id) && this.#own.get(room)?.get(id) === said) ?? [];
    // What has kept this process's own from staying has kept those of others too.
    if (lost?.failure !== undefined) throw lost.failure;
    if (lost !== undefined) this.followed.doubt(room);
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
    const wasUnknown = said.at === UNKNOWN;
    said.failure = await this.#say(room, id, said, '1').then(
      (at) => {
        if (wasUnknown) said.at = at;
      },
      (error: unknown) => error,
    );
    if (said.failure !== undefined) this.followed.doubt(room);
    said.isRenewing = false;
  }

  async #say(room: string, id: string, { data, at = '' }: Said, isRenewal: '' | '1'): Promise<string> {
    const answer = await this.#change(JOIN, room, id, [String(TTL_MS), this.#entryOf(id), data, isRenewal, at]);
    const [saidAt = '', isNew] = String(answer).split(' ');
    if (isNew && isRenewal) this.followed.doubt(room);
    return saidAt;
  }

  #change(script: Script, room: string, id: string, args: readonly string[]): Promise<unknown> {
    const keys = [...this.#keysOf(room), `${this.#places.of(room).index}/${this.#writer.actor}`];
    const send = (numbers: readonly string[]): Promise<unknown> =>
      this.#run(script, keys, [this.#places.channel, room, ...args, ...numbers]);
    const group = this.#stretch();
    return this.#order.run(JSON.stringify([room, id]), group, () => this.#writer.numbered(send));
  }

  #keysOf(room: string): string[] {
    const { value, index } = this.#places.of(room);
    // Its first would be the second of another room.
    return room.endsWith(':ends') ? [`${index}/data:${room}`, `${index}/ends:${room}`] : [value, `${value}:ends`];
  }

  #entryOf(id: string): string {
    return `${this.#writer.actor} ${id}`;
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
