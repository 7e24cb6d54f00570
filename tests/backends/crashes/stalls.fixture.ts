/**
 * A process that pauses at any request of a feature's main path delays only what it has claimed, and only briefly. One
 * process runs the path through a proxy that stalls it for good. Another must then finish the work of both.
 */
import type { NetConnectOpts } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@quorate/cluster/client';
import type { Capability, Coordinator, QueueWorkOptions } from '@quorate/engines';
import { mysql } from '@quorate/engines/mysql';
import { postgres } from '@quorate/engines/postgres';
import { quorate } from '@quorate/engines/quorate';
import { redis } from '@quorate/engines/redis';
import { createNodeEnv } from '@quorate/env/node';
import { Redis } from 'ioredis';
import { createPool } from 'mysql2/promise';
import pg from 'pg';
import { defineActor, startActors } from 'quorate/actors';
import { StallingProxy, type StallKind } from '../../servers/stalling-proxy.fixture.ts';

const ttlMs = 1000;
const pollMs = 300;
const QUIET = { onWarning: () => {}, handleSignals: false };
/** The SQL servers are reached through Unix sockets, whose buffers have about 200 kB. */
const large = (kilobytes: number): string => 'x'.repeat(1000 * kilobytes);

export interface Process {
  readonly shared: Coordinator<unknown>;
  close(): Promise<unknown>;
}

export interface StallServer {
  address(): NetConnectOpts;
  open(port: number): Process | Promise<Process>;
}

export const openPostgres = (port: number, wrap = (pool: pg.Pool) => pool): Process => {
  const pool = new pg.Pool({ host: '127.0.0.1', port, user: 'postgres', max: 4 }).on('error', () => {});
  return { shared: postgres(wrap(pool), QUIET), close: () => pool.end() };
};

export const openMysql = (port: number): Process => {
  const pool = createPool({ host: '127.0.0.1', port, user: 'root', database: 'stalls', connectionLimit: 4 });
  return { shared: mysql(pool, QUIET), close: () => pool.end() };
};

export const openRedis = (port: number, hasSubscriber = false): Process => {
  const client = new Redis({ host: '127.0.0.1', port }).on('error', () => {});
  const subscriber = hasSubscriber ? client.duplicate().on('error', () => {}) : undefined;
  const close = async (): Promise<void> => {
    for (const each of [client, subscriber]) each?.disconnect();
  };
  return { shared: redis(client, { ...QUIET, ...(subscriber && { subscriber }) }), close };
};

export async function openCluster(port: number): Promise<Process> {
  const env = createNodeEnv({ log: { level: 'silent' } });
  const endpoint = { host: '127.0.0.1', port };
  // The client would otherwise discover the node's address, and bypass the proxy.
  const client = await connect({
    env,
    endpoints: [endpoint],
    dial: (_to, on) => env.net.connect(endpoint, on),
  });
  return { shared: quorate(client, QUIET), close: () => client.close().finally(() => env[Symbol.dispose]()) };
}

interface Run {
  readonly shared: Coordinator<unknown>;
  readonly name: string;
  /** Repeats a call until it resolves with a truthy value. A call may fail while the stalled process has its claim. */
  until(call: () => Promise<unknown>): Promise<void>;
}

export interface Path {
  readonly capability?: Capability;
  /** Resolves when all work under the name is done, whichever process has created it. */
  run(run: Run): Promise<unknown>;
}

const done = (call: Promise<unknown>): Promise<boolean> => call.then(() => true);

function queuePath(job: (n: number) => object, count: number, options: QueueWorkOptions<unknown, unknown> = {}): Path {
  return {
    capability: 'queues',
    async run({ shared, name, until }) {
      const queue = shared.queue(name);
      await until(() => done(queue.addMany(Array.from({ length: count }, (_, n) => ({ data: n, ...job(n) })))));
      queue.workBatches(() => {}, { ttlMs, pollMs, sizeMax: 1000, ...(options as object) });
      await until(async () => {
        const { waiting, running } = await queue.counts();
        return waiting + running === 0;
      });
    },
  };
}

export const PATHS: Readonly<Record<string, Path>> = {
  'plain jobs': queuePath(() => ({ data: large(15) }), 50),
  'jobs with keys': queuePath((n) => ({ data: large(40), key: `${n % 15}` }), 20),
  'jobs with a limit for their queue': queuePath(() => ({ data: large(40) }), 20, { queueConcurrentMax: 100 }),
  'adding jobs with dedupe keys': {
    capability: 'queues',
    async run({ shared, name, until }) {
      const jobs = Array.from({ length: 1200 }, (_, n) => ({ data: n, dedupeKey: `${n}`.padEnd(200, '-') }));
      await until(() => done(shared.queue(name).addMany(jobs)));
    },
  },
  workflows: {
    capability: 'workflows',
    async run({ shared, name, until }) {
      const workflow = shared.workflow<string, number>(name, async (wf, input) => {
        const copy = await wf.step('copy', () => input);
        return copy.length + (await wf.receive<string>('go')).length;
      });
      await until(() => done(workflow.start('id', large(300))));
      workflow.work({ ttlMs, pollMs });
      // It rejects if the run has already received the signal of the other process.
      await until(
        async () => (await workflow.get('id'))!.state === 'completed' || done(workflow.signal('id', 'go', 'go')),
      );
      await until(() => workflow.result('id'));
    },
  },
  streams: {
    capability: 'streams',
    async run({ shared, name, until }) {
      const stream = shared.stream(name, { partitions: 2, versioned: true });
      const events = Array.from({ length: 8 }, (_, n) => ({ id: `${n}`, key: `${n % 4}`, body: large(100) }));
      await until(() => done(stream.append(events)));
      await stream.consume('group', () => {}, { ttlMs, pollMs }).stopWhenCaughtUp();
    },
  },
  'job transactions': {
    capability: 'transactions',
    async run({ shared, name, until }) {
      const queue = shared.queue(name);
      await until(() => done(queue.add(1, { key: 'one' })));
      queue.work((job) => job.transaction(async () => {}), { ttlMs, pollMs });
      await until(async () => {
        const { waiting, running } = await queue.counts();
        return waiting + running === 0;
      });
    },
  },
  'workflow transactions': {
    capability: 'transactions',
    async run({ shared, name, until }) {
      const workflow = shared.workflow(name, (wf) => wf.transaction('write', async () => true));
      await until(() => done(workflow.start('id')));
      workflow.work({ ttlMs, pollMs });
      await until(() => workflow.result('id'));
    },
  },
  'batch transactions': {
    capability: 'transactions',
    async run({ shared, name, until }) {
      const stream = shared.stream(name, { partitions: 1 });
      await until(() => done(stream.append([{ key: 'one', body: 1 }])));
      const options = { ttlMs, pollMs, from: 'earliest' } as const;
      await stream.consumeBatches('group', (_, batch) => batch.transaction(async () => {}), options).stopWhenCaughtUp();
    },
  },
  outboxes: {
    capability: 'outboxes',
    async run({ shared, name, until }) {
      const outbox = shared.outbox(name);
      const messages = ['a', 'b', 'c'].map((key) => ({ key, body: large(200) }));
      await shared.backend.transactions!.run((tx) => outbox.send(tx, ...messages));
      outbox.relay(() => {}, { ttlMs, pollMs }).catch(() => {});
      await until(async () => (await shared.outboxes()).every((each) => each.name !== name));
    },
  },
  'locks and semaphores': {
    async run({ shared, name, until }) {
      await until(() => shared.lock(name, { ttlMs }).run(() => true));
      await until(() => shared.semaphore(`${name}-permits`, { size: 1, ttlMs }).run(() => true));
    },
  },
  'rate limits': {
    async run({ shared, name, until }) {
      await until(() => shared.limit(name, { perSecond: 100 }).run(() => true));
      await until(() => shared.limit(`${name}-window`, { max: 100, windowMs: 1000 }).run(() => true));
    },
  },
  'cron jobs': {
    async run({ shared, name, until }) {
      let hasRun = false;
      const job = await shared.cron(name, { cron: '0 0 29 2 *', ttlMs }, () => {
        hasRun = true;
      });
      await until(async () => {
        if (!hasRun) await job.runNow();
        return hasRun;
      });
    },
  },
  sagas: {
    async run({ shared, name, until }) {
      const steps = [{ name: 'copy', run: () => large(300), compensate() {} }];
      const sagas = shared.sagas<string, string>(name, steps, { ttlMs });
      sagas.recover({ pollMs }).catch(() => {});
      await until(() => sagas.run('id', large(300)));
    },
  },
  caches: {
    async run({ shared, name, until }) {
      const cache = shared.cache(name, () => large(500), { freshMs: 60_000, loadMs: 2 * ttlMs });
      await until(() => cache.get('key'));
    },
  },
  'key-value transactions': {
    capability: 'kv',
    async run({ shared, name, until }) {
      const kv = shared.kv();
      const copy = () =>
        kv.transaction(async (tx) => {
          await tx.get([name, 0]);
          for (let n = 0; n < 8; n++) tx.set([name, n], large(50));
        });
      await until(() => done(copy()));
    },
  },
  actors: {
    capability: 'actors',
    async run({ shared, name, until }) {
      const note = defineActor('note', {
        state: () => ({ text: '' }),
        calls: {
          write(self) {
            self.state.text = large(250);
            return true;
          },
        },
      });
      const actors = await startActors(shared, { note }, { group: name, shards: 1, ttlMs, tls: false });
      await until(() => actors.note('a').write());
    },
  },
};

let trials = 0;

export interface StallTrial {
  readonly server: StallServer;
  readonly path: Path;
  readonly kind: StallKind;
  /** The number of the request at which the first process stalls. */
  readonly request: number;
  readonly patienceMs?: number;
  /** Replaces `server.open` for the process that stalls. */
  readonly openStalling?: StallServer['open'];
}

/** Rejects if the second process makes no progress. Resolves with false if the path has fewer requests. */
export async function stallOnce(trial: StallTrial): Promise<boolean> {
  const { server, path, kind, request, patienceMs = 40_000, openStalling = server.open } = trial;
  const [name, over] = [`stall-${++trials}`, new AbortController()];
  let lastError: unknown;
  const until: Run['until'] = async (call) => {
    const note = (error: unknown): void => {
      lastError = error;
    };
    while (!(await call().catch(note))) await sleep(pollMs, undefined, { signal: over.signal });
  };
  await using stack = new AsyncDisposableStack();
  const start = async (open: StallServer['open']) => {
    const proxy = await StallingProxy.start(server.address(), kind);
    const { shared, close } = await open(proxy.port);
    stack.defer(async () => {
      const closing = shared.close({ timeoutMs: 100 }).catch(() => {});
      await Promise.race([closing, sleep(500)]);
      await proxy[Symbol.asyncDispose]();
      void closing.then(close).catch(() => {});
    });
    return { proxy, shared };
  };
  const first = await start(openStalling);
  await first.shared.prepare();
  stack.defer(() => over.abort());
  const stalled = first.proxy.stallAt(request).then(() => true);
  if (!(await Promise.race([stalled, path.run({ shared: first.shared, name, until }).then(() => false)]))) return false;
  const second = await start(server.open);
  const finished = done(path.run({ shared: second.shared, name, until }));
  if (await Promise.race([finished, sleep(patienceMs, false, { signal: over.signal })])) return true;
  throw new Error(`no progress beside a process whose ${kind} stalled at request ${request}`, { cause: lastError });
}

/** Stalls each request of a path in turn. Returns their number. */
export async function stallEachRequest(trial: Omit<StallTrial, 'request'>, concurrentMax: number): Promise<number> {
  let [next, count] = [1, 0];
  const runUntilEnd = async (): Promise<void> => {
    while (await stallOnce({ ...trial, request: next++ })) count++;
  };
  for (const result of await Promise.allSettled(Array.from({ length: concurrentMax }, runUntilEnd)))
    if (result.status === 'rejected') throw result.reason;
  return count;
}
