/**
 * Counts this process's server requests by patching the drivers: every `pg` statement and every `ioredis` command (a
 * script counts as one). Sequential calls do not pipeline requests, so for them this is also the number of round trips.
 */
import { Redis } from 'ioredis';
import pg from 'pg';

let sent = 0;

const { query } = pg.Client.prototype;
pg.Client.prototype.query = function (this: pg.Client) {
  sent += 1;
  // biome-ignore lint/complexity/noArguments: the arguments are forwarded unchanged
  return (query as (...args: unknown[]) => unknown).apply(this, [...arguments]);
} as typeof query;

const { sendCommand } = Redis.prototype;
Redis.prototype.sendCommand = function (this: Redis, ...args) {
  sent += 1;
  return sendCommand.apply(this, args);
};

/** Returns the number of requests sent so far. */
export const requestsSent = (): number => sent;
