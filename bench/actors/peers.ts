/** Durable Objects in workerd, and Effect Cluster. They are too large for `npm ci`, so they are installed on demand. */
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { removeDirectory, temporaryDirectory } from '../cleanup.ts';
import { freePorts } from '../core/free-ports.ts';
import { Process, pause } from '../core/processes.ts';
import { CALLERS, type Contender, drive, type Load } from './load.ts';
import { POOL_SIZE, poolOn, tableTotal } from './on-postgres.ts';

export const PACKAGES = ['workerd@1.20261229.1', '@effect/cluster@0.60.2', '@effect/sql-pg@0.53.0'];

/** The callers run inside workerd and use its RPC, so no HTTP request is measured. */
const WORKER = `
import { DurableObject } from 'cloudflare:workers';
export class Counter extends DurableObject {
  count() { return this.ctx.storage.kv.get('count') ?? 0; }
  add() { const count = this.count() + 1; this.ctx.storage.kv.put('count', count); return count; }
}
${drive}
export default {
  async fetch(request, env) {
    const load = await request.json();
    if (request.url.endsWith('/run')) return Response.json(await drive(load, ${CALLERS}, (id) => env.COUNTER.getByName(id).add()));
    let total = 0;
    await drive({ ...load, callsMax: load.actors, forMs: Infinity }, 16, (id) => env.COUNTER.getByName(id).count().then((count) => (total += count)));
    return Response.json(total);
  },
};`;

/** It listens on loopback, and its \`internet\` service allows no address. */
const configOf = (port: number, data: string): string => `
using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [
    (name = "main", worker = (
      modules = [(name = "worker.js", esModule = embed "worker.js")],
      compatibilityDate = "2026-01-01",
      durableObjectNamespaces = [(className = "Counter", uniqueKey = "counter", enableSql = true)],
      durableObjectStorage = (localDisk = "disk"),
      bindings = [(name = "COUNTER", durableObjectNamespace = "Counter")])),
    (name = "disk", disk = (path = ${JSON.stringify(data)}, writable = true)),
    (name = "internet", network = (allow = [])),
  ],
  sockets = [(name = "http", address = "127.0.0.1:${port}", http = (), service = "main")],
);`;

export const durableObjects = (peers: string): Contender => ({
  name: 'Durable Objects in workerd',
  async open() {
    const directory = temporaryDirectory('quorate-bench-workerd-');
    const [port] = await freePorts(1);
    writeFileSync(join(directory, 'worker.js'), WORKER);
    writeFileSync(join(directory, 'config.capnp'), configOf(port!, directory));
    const program: string = createRequire(join(peers, 'index.js'))('workerd').default;
    const server = new Process(program, ['serve', '--experimental', join(directory, 'config.capnp')]);
    server.start();
    const post = async (path: string, load: Load): Promise<number> => {
      const response = await fetch(`http://127.0.0.1:${port}/${path}`, { method: 'POST', body: JSON.stringify(load) });
      if (!response.ok)
        throw new Error(`workerd responded with ${response.status}: it needs three file descriptors per object`);
      return (await response.json()) as number;
    };
    const isReady = (): Promise<boolean> =>
      post('run', { prefix: '', actors: 1, forMs: 0, callsMax: 0 }).then(
        () => true,
        () => false,
      );
    for (let attempts = 1; !(await isReady()); attempts++) {
      if (attempts === 100) throw new Error('workerd did not start');
      await pause(100);
    }
    return {
      run: (load) => post('run', load),
      total: (load) => post('total', load),
      async close() {
        await server.end('SIGKILL');
        removeDirectory(directory);
      },
    };
  },
});

/** Its fastest durable form: one runner, messages that are not persisted, and one statement per call. */
const ENTITY = `
import { Entity, SingleRunner } from '@effect/cluster';
import { Rpc } from '@effect/rpc';
import { SqlClient } from '@effect/sql';
import { PgClient } from '@effect/sql-pg';
import { Effect, Layer, ManagedRuntime, Schema } from 'effect';

const Counter = Entity.make('Counter', [Rpc.make('Add', { success: Schema.Number })]);
const counters = Counter.toLayer(Effect.gen(function* () {
  const sql = yield* SqlClient.SqlClient;
  const { entityId } = yield* Entity.CurrentAddress;
  const add = sql\`insert into entity values (\${entityId}, 1) on conflict (id) do update set count = entity.count + 1 returning count\`;
  return { Add: () => add.pipe(Effect.map(([row]) => row.count), Effect.orDie) };
}));

export async function open(port, maxConnections) {
  const database = PgClient.layer({ host: '127.0.0.1', port, username: 'postgres', maxConnections });
  const runtime = ManagedRuntime.make(counters.pipe(Layer.provideMerge(SingleRunner.layer()), Layer.provideMerge(database)));
  const clientOf = await runtime.runPromise(Counter.client);
  return { add: (id) => runtime.runPromise(clientOf(id).Add()), close: () => runtime.dispose() };
}`;

export const effectCluster = (peers: string, port: number): Contender => ({
  name: 'Effect Cluster',
  async open() {
    const [file, pool] = [join(peers, 'entity.mjs'), poolOn(port)];
    writeFileSync(file, ENTITY);
    await pool.query('create table entity (id text primary key, count int not null)');
    const { add, close } = await (await import(pathToFileURL(file).href)).open(port, POOL_SIZE);
    return {
      run: (load) => drive(load, CALLERS, add),
      total: (load) => tableTotal(pool, 'entity', load),
      close: () => close().then(() => pool.end()),
    };
  },
});
