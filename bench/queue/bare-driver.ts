/**
 * The limit for `add()` with one caller: the request that Quorate sends, repeated through the driver alone. It is
 * recorded from a real call, so that it cannot drift from the product.
 */
import { randomUUID } from 'node:crypto';
import { Redis } from 'ioredis';
import pg from 'pg';
import { postgres } from 'quorate/engines/postgres';
import { redis } from 'quorate/engines/redis';
import type { Timing } from '../engines/measure.ts';
import { type Address, postgresConfig } from './address.ts';
import type { Contender } from './contenders.ts';
import { addsPerSecond, type Rig } from './workloads.ts';

interface Replay {
  /** Sends the request again, with another job id. */
  send(id: string): Promise<unknown>;
  close(): unknown;
}

const withId = <T>(values: readonly T[], recorded: string, id: string): (T | string)[] =>
  values.map((value) => (value === recorded ? id : value));

async function recordOnRedis({ port }: Address): Promise<Replay> {
  const client = new Redis(port, '127.0.0.1');
  const sent: [string, ...(string | number)[]][] = [];
  const shared = redis({
    call(command: string, ...args: (string | number)[]) {
      sent.push([command, ...args]);
      return client.call(command, ...args);
    },
  });
  const recorded = await shared.queue('bench').add({ number: 0 });
  await shared.close();
  const [command, ...args] = sent.find((request) => request.includes(recorded))!;
  return { send: (id) => client.call(command, ...withId(args, recorded, id)), close: () => client.quit() };
}

async function recordOnPostgres(address: Address): Promise<Replay> {
  const pool = new pg.Pool(postgresConfig(address));
  const sent: { readonly text: string; readonly values: unknown[] }[] = [];
  const shared = postgres({
    query(text: string, values: unknown[] = []) {
      sent.push({ text, values });
      return pool.query(text, values);
    },
  });
  const recorded = await shared.queue('bench').add({ number: 0 });
  await shared.close();
  const { text, values } = sent.find((request) => request.values.includes(recorded))!;
  return {
    send: (id) => pool.query({ name: 'add', text, values: withId(values, recorded, id) }),
    close: () => pool.end(),
  };
}

/** Returns the jobs per second for one caller: through `own`, or with `isBare` through its driver. */
export const measureOneCaller = ({ site }: Rig, own: Contender, isBare: boolean, timing: Timing): Promise<number> =>
  site.withEmptyQueue(own, async (client) => {
    if (!isBare) return addsPerSecond(1, timing, (number) => client.add({ data: { number } }));
    const replay = await (site.kind === 'Redis' ? recordOnRedis : recordOnPostgres)(site.address);
    try {
      return await addsPerSecond(1, timing, () => replay.send(randomUUID().replaceAll('-', '').slice(0, 24)));
    } finally {
      await replay.close();
    }
  });
