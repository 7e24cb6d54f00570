/**
 * ioredis sends a command again when the connection broke before the answer. So a change that must count once has a number, and the server keeps the numbers of those that
 * their writer still waits for.
 */
import { Authors } from './authors.ts';

/** Longer than a client tries to send something. */
const KEPT_MS = 600_000;

/**
 * A change that is made unless it has been, and then gives the same: `result`, 1 or 0. The last of KEYS has the writer's numbers; the last two ARGV are those of
 * `Writer.numbered`. `noting`: `pcall` for what must not fail on a server that takes no writes.
 */
export const onceOnly = (change: string, noting: 'call' | 'pcall' = 'call'): string => `
local numbers, number, oldest = KEYS[#KEYS], ARGV[#ARGV - 1], ARGV[#ARGV]
local floor = tonumber(redis.call('zscore', numbers, 'floor') or 0)
if tonumber(number) < floor or redis.call('zscore', numbers, number) then return 1 end
if redis.call('zscore', numbers, '-' .. number) then return 0 end
local result = 1
${change}
redis.${noting}('zadd', numbers, number, result == 0 and '-' .. number or number)
if tonumber(oldest) > floor then
  redis.${noting}('zadd', numbers, oldest, 'floor')
  redis.${noting}('zremrangebyscore', numbers, '-inf', '(' .. oldest)
end
redis.${noting}('pexpire', numbers, ${KEPT_MS})`;

/** One process, as it writes. */
export class Writer {
  /** Also in what remembers its writers. */
  readonly actor: string;
  readonly authors: Authors;
  /** The oldest first. */
  readonly #waiting: Set<number> = new Set();
  #last = 0;

  constructor(actor: string) {
    this.actor = actor;
    this.authors = new Authors(actor);
  }

  /** `send` gets the number of this change, and that of the oldest which is not answered yet. */
  async numbered<T>(send: (numbers: readonly string[]) => Promise<T>): Promise<T> {
    const number = ++this.#last;
    const [oldest] = this.#waiting.add(number);
    try {
      return await send([String(number), String(oldest)]);
    } finally {
      this.#waiting.delete(number);
    }
  }
}
