/**
 * ioredis resends a command if the connection broke before the reply. So a write that must apply once has a sequence
 * number, and the server keeps the numbers that their writer may still resend.
 */
import { Authors } from './authors.ts';

/** Longer than a client keeps resending. */
const KEPT_MS = 600_000;

/**
 * Wraps Lua so that it is applied once, and a repetition returns the same `result`, 1 or 0. The last of KEYS holds the
 * writer's sequence numbers, and the last two ARGV come from `Writer.numbered`.
 *
 * @param noting `pcall` for a script that must not fail on a server that accepts no writes.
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

/** The identity and sequence numbers of one process. */
export class Writer {
  /** Also used as the actor in values that record their writers. */
  readonly actor: string;
  readonly authors: Authors;
  /** The numbers of unanswered writes, oldest first. */
  readonly #waiting: Set<number> = new Set();
  #last = 0;

  constructor(actor: string) {
    this.actor = actor;
    this.authors = new Authors(actor);
  }

  /** Calls `send` with this write's number, and that of the oldest unanswered write. */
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
