/** Twenty callers append single events while one group consumes and acknowledges them. */
import { Redis } from 'ioredis';
import { redis } from 'quorate/engines/redis';
import { BATCH, type Body } from './contenders.ts';
import { CALLERS } from './on-postgres.ts';
import { Tally } from './tally.ts';

interface Running {
  append(key: string, body: Body): Promise<unknown>;
  stop(): Promise<unknown>;
}

export interface RedisContender {
  readonly name: string;
  /** It may block `second`, or subscribe with it. */
  start(client: Redis, second: Redis, onEvent: (body: Body) => void): Promise<Running>;
}

const commands: RedisContender = {
  name: 'XADD, XREADGROUP and XACK',
  async start(client, second, onEvent) {
    await client.xgroup('CREATE', 'orders', 'group', '0', 'MKSTREAM');
    let isStopped = false;
    const consume = async (): Promise<void> => {
      while (!isStopped) {
        const reply = await second.xreadgroup(
          'GROUP',
          'group',
          'one',
          'COUNT',
          BATCH,
          'BLOCK',
          50,
          'STREAMS',
          'orders',
          '>',
        );
        const entries = (reply as [string, [string, string[]][]][] | null)?.[0]?.[1] ?? [];
        for (const [, fields] of entries) onEvent(JSON.parse(fields[3]!));
        if (entries.length > 0) await second.xack('orders', 'group', ...entries.map(([id]) => id));
      }
    };
    const consuming = consume();
    return {
      append: (key, body) => client.xadd('orders', '*', 'key', key, 'body', JSON.stringify(body)),
      stop() {
        isStopped = true;
        return consuming;
      },
    };
  },
};

const quorate: RedisContender = {
  name: 'Quorate',
  async start(client, subscriber, onEvent) {
    const shared = redis(client, { subscriber, handleSignals: false });
    const stream = shared.stream<Body>('orders');
    const handler = (events: readonly { body: Body }[]): void => {
      for (const { body } of events) onEvent(body);
    };
    stream.consumeBatches('group', handler, { sizeMax: BATCH, concurrentMax: 4 });
    return { append: (key, body) => stream.append([{ key, body }]), stop: () => shared.close() };
  },
};

export const REDIS_CONTENDERS: readonly RedisContender[] = [commands, quorate];

/** Returns the events per second until the last is consumed, the missing events, and the CPU microseconds per event. */
export async function measureOnRedis(port: number, contender: RedisContender, events: number): Promise<number[]> {
  const [client, second] = [new Redis(port, '127.0.0.1'), new Redis(port, '127.0.0.1')];
  await client.flushall();
  const tally = new Tally(events);
  const running = await contender.start(client, second, tally.add);
  const [startedAt, cpu] = [performance.now(), process.cpuUsage()];
  let count = 0;
  const call = async (): Promise<void> => {
    while (count < events) await running.append(`k${count % 1024}`, { n: ++count });
  };
  await Promise.all(Array.from({ length: CALLERS }, call));
  const missing = await tally.missingOf(events);
  const [tookMs, { user, system }] = [performance.now() - startedAt, process.cpuUsage(cpu)];
  await running.stop();
  for (const each of [client, second]) each.disconnect();
  return [(events / tookMs) * 1000, missing, (user + system) / events];
}
