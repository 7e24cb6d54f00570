/**
 * Counts this process's server requests by patching the drivers: every `pg` statement and every `ioredis` command (a
 * script counts as one). Sequential calls do not pipeline requests, so for them this is also the number of round trips.
 */
import { Redis } from 'ioredis';
import pg from 'pg';

let sent = 0;
let recorded: unknown[] | undefined;

const { query } = pg.Client.prototype;
pg.Client.prototype.query = function (this: pg.Client, text: unknown, values: unknown) {
  sent += 1;
  recorded?.push(typeof text === 'string' ? { text, values } : { ...Object(text) });
  // biome-ignore lint/complexity/noArguments: the arguments are forwarded unchanged
  return (query as (...args: unknown[]) => unknown).apply(this, [...arguments]);
} as typeof query;

const { sendCommand } = Redis.prototype;
Redis.prototype.sendCommand = function (this: Redis, ...args) {
  sent += 1;
  recorded?.push([args[0].name, ...args[0].args]);
  return sendCommand.apply(this, args);
};

/** Returns the number of requests sent so far. */
export const requestsSent = (): number => sent;

/** Returns the requests of `call`: a query object for `pg`, and the command with its arguments for `ioredis`. */
export async function recordRequests(call: () => Promise<unknown>): Promise<readonly unknown[]> {
  const requests: unknown[] = [];
  recorded = requests;
  await call();
  recorded = undefined;
  return requests;
}
