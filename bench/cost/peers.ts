/** The peers' code for each row. It is that of the timed benchmarks, and each process loads only what it needs. */
import pg from 'pg';
import { openSystem } from '../backends/libraries.ts';
import type { Setup } from '../backends/system.ts';
import type { Address } from '../queue/address.ts';
import { batchOf, eventOf, PAYLOAD, type RowName, SERVERS, type Subject, type Workload } from './rows.ts';

type Open = (subject: Subject, address: Address) => Promise<Workload>;

const named = <Peer extends { readonly name: string }>(peers: readonly Peer[], { peer }: Subject): Peer =>
  peers.find(({ name }) => name.startsWith(peer!))!;

const setupOf = (url: string): Setup => ({ url, directUrl: url, delayMs: 0, features: [] });

const jobs: Open = async (subject, address) => {
  const { CONTENDERS } = await import('../queue/contenders.ts');
  const ofServer = CONTENDERS.filter(({ server }) => server === SERVERS[subject.backend]);
  const contender = named(ofServer, subject);
  const queue = await contender.open(address);
  const jobOf = (number: number) => ({ data: { number } });
  const isSingle = subject.row === 'add' || subject.row === 'add-alone';
  return {
    call: (index) => (isSingle ? queue.add(jobOf(index)) : queue.addMany(batchOf(index, jobOf))),
    async work(onHandled) {
      const worker = await contender.open(address);
      await worker.work(onHandled);
      return () => worker.close();
    },
  };
};

const events: Open = async (_, { port }) => {
  const setup = setupOf(`redis://127.0.0.1:${port}`);
  const system = await openSystem('redis-streams', { ...setup, onHandled: undefined });
  return {
    call: (index) => system.append!([eventOf(index)]),
    work: (onHandled) => openSystem('redis-streams', { ...setup, onHandled }).then(() => () => {}),
  };
};

/** DBOS executes a run in the process that starts it, so it has no worker. */
const runs: Open = async (_, { port, database }) => {
  const setup = setupOf(`postgres://postgres@127.0.0.1:${port}/${database}`);
  const system = await openSystem('dbos', { ...setup, onHandled: undefined });
  return { call: (index) => system.run!(`run-${index}`, PAYLOAD) };
};

const outbox: Open = async (subject) => {
  const { CONTENDERS } = await import('../engines/outbox-contenders.ts');
  const contender = await named(CONTENDERS, subject).open();
  const pool = new pg.Pool();
  return {
    async call(index) {
      const tx = await pool.connect();
      await tx.query('begin');
      for (const number of subject.row === 'outbox-send' ? [index] : batchOf(index, (each) => each))
        await contender.send(tx, number);
      await tx.query('commit');
      tx.release();
    },
    work: (onHandled) => contender.relay(onHandled),
  };
};

const WORKLOADS: Partial<Record<RowName, Open>> = {
  add: jobs,
  'add-alone': jobs,
  'add-many': jobs,
  drain: jobs,
  'drain-delete': jobs,
  append: events,
  event: events,
  'run-alone': runs,
  'outbox-send': outbox,
  'outbox-relay': outbox,
  async limit(subject, { port }) {
    const { POSTGRES_LIMITS, redisLimits } = await import('../engines/limit-contenders.ts');
    const limiter = await named(subject.backend === 'redis' ? redisLimits(port) : POSTGRES_LIMITS, subject).join();
    return { call: () => limiter.acquire() };
  },
  async lock(subject, { port }) {
    const { POSTGRES_LOCKS, redisLocks } = await import('../engines/lock-contenders.ts');
    const locker = await named(subject.backend === 'redis' ? redisLocks(port) : POSTGRES_LOCKS, subject).join();
    return { call: async () => (await locker.acquire('lock'))() };
  },
};

export function openPeer(subject: Subject, address: Address): Promise<Workload> {
  // The peers of locks, rate limits and the outbox read their connection settings from these variables.
  const { port, database } = address;
  Object.assign(process.env, { PGHOST: '127.0.0.1', PGPORT: `${port}`, PGUSER: 'postgres', PGDATABASE: database });
  return WORKLOADS[subject.row]!(subject, address);
}
