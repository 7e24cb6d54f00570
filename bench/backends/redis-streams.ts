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
  const xadd = ({ key, body }: { key: string; body: string }) => [
    'events',
    '*',
    'key',
    key,
    'body',
    JSON.stringify(body),
  ];
  return {
    append: (events) =>
      events.length === 1
        ? client.call('xadd', xadd(events[0]!))
        : client.multi(events.map((event) => ['xadd', ...xadd(event)])).exec(),
  };
}
