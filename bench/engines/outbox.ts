import pg from 'pg';
import type { Measure } from './measure.ts';
import type { Contender } from './outbox-contenders.ts';

export interface OutboxSize {
  /** The number of messages sent during delivery. `backlog` is the number enqueued before delivery starts. */
  readonly messages: number;
  readonly backlog: number;
}

const SENDERS = 8;

export const outboxMeasures = ({ backlog }: OutboxSize): readonly Measure[] => [
  {
    label: `outbox: ${SENDERS} senders, one message per transaction, concurrent delivery`,
    unit: ' messages/s',
    better: 'higher',
    target: 1,
  },
  {
    label: `outbox: delivery of a backlog of ${backlog.toLocaleString('en-US')}`,
    unit: ' messages/s',
    better: 'higher',
    target: 2,
  },
];

/** Returns values in the order of `outboxMeasures`. */
export async function measureOutbox(
  open: () => Promise<Contender>,
  { messages, backlog }: OutboxSize,
): Promise<readonly number[]> {
  const pool = new pg.Pool({ max: SENDERS });
  await pool.query('create table if not exists bench_orders (number int)');
  const contender = await open();
  const concurrent = await perSecond(contender, messages, () => send(pool, contender, messages, 1));
  await send(pool, contender, backlog, 100);
  const after = await perSecond(contender, backlog, async () => {});
  await contender.close();
  await pool.query('drop table bench_orders');
  await pool.end();
  return [concurrent, after];
}

/** Sends `count` messages, `perTransaction` in each transaction. Each message also inserts an application row. */
async function send(pool: pg.Pool, contender: Contender, count: number, perTransaction: number): Promise<void> {
  let next = 0;
  const sender = async (): Promise<void> => {
    const client = await pool.connect();
    while (next < count) {
      const from = next;
      next += perTransaction;
      await client.query('begin');
      for (let number = from; number < Math.min(from + perTransaction, count); number++) {
        await client.query('insert into bench_orders values ($1)', [number]);
        await contender.send(client, number);
      }
      await client.query('commit');
    }
    client.release();
  };
  await Promise.all(Array.from({ length: SENDERS }, sender));
}

/** Returns messages per second, from the start of the relay until the last delivery. */
async function perSecond(contender: Contender, count: number, work: () => Promise<void>): Promise<number> {
  const startedAt = performance.now();
  let stop: (() => Promise<unknown>) | undefined;
  const delivered = new Promise<void>((resolve, reject) => {
    let left = count;
    const deliver = (): void => {
      left -= 1;
      if (left === 0) resolve();
    };
    contender.relay(deliver).then((end) => {
      stop = end;
    }, reject);
  });
  await Promise.all([work(), delivered]);
  const seconds = (performance.now() - startedAt) / 1000;
  await stop?.();
  return count / seconds;
}
