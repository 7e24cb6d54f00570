import { Redis } from 'ioredis';
import type { Opening, System } from './system.ts';

type Entry = [id: string, fields: string[]];

const READ = ['GROUP', 'group', 'one', 'COUNT', 1000, 'BLOCK', 0, 'STREAMS', 'events', '>'] as const;

async function consume(client: Redis, onEvent: (body: unknown) => void): Promise<never> {
  for (;;) {
    const [[, entries]] = (await client.xreadgroup(...READ)) as [[string, Entry[]]];
    for (const [, fields] of entries) onEvent(JSON.parse(fields[3]!));
    await client.xack('events', 'group', ...entries.map(([id]) => id));
  }
}

/** `XADD`, `XREADGROUP` and `XACK`. */
export async function open({ url, onHandled }: Opening): Promise<System> {
  const client = new Redis(url);
  if (onHandled !== undefined) {
    await client.xgroup('CREATE', 'events', 'group', '0', 'MKSTREAM');
    void consume(client, onHandled);
  }
  return { append: (key, payload) => client.xadd('events', '*', 'key', key, 'body', JSON.stringify(payload)) };
}
