/** The program of memory-bounds.integration.test.ts. It runs one scenario, and prints what it has observed. */
import { randomBytes } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { type Coordinator, idempotency, openBackend } from '@quorate/engines';
import express from 'express';
import { listening } from './http.fixture.ts';

const MIB = 2 ** 20;

/** Sends `count` requests together, then repeats the first. Returns the statuses, with the size of each success. */
async function respond(shared: Coordinator, count: number, sizeBytes: number): Promise<unknown> {
  const app = express().use(idempotency(shared, { sender: () => '' }));
  await using server = await listening(app.post('/', (_, response) => void response.send(randomBytes(sizeBytes))));
  const post = async (key: number): Promise<string> => {
    const response = await fetch(server.url, { method: 'POST', headers: { 'idempotency-key': `${key}` } });
    const { byteLength } = await response.arrayBuffer();
    return response.ok ? `${byteLength / MIB} MiB` : `${response.status}`;
  };
  const first = await Promise.all(Array.from({ length: count }, (_, key) => post(key)));
  return { first: [...new Set(first)], repeat: await post(0) };
}

const sizeOrReason = (result: Promise<Buffer>): Promise<unknown> =>
  result.then(
    ({ length }) => `${length / MIB} MiB`,
    ({ reason }) => reason,
  );

/** Each event of the backlog becomes 2 MB of jobs. */
async function triggerBacklog(shared: Coordinator): Promise<unknown> {
  const [queue, stream] = [shared.queue('jobs'), shared.stream('events', { partitions: 1 })];
  await stream.append(Array.from({ length: 80 }, () => ({ key: 'key', body: null })));
  const jobs = () => Array.from({ length: 4 }, () => ({ data: randomBytes(250_000).toString('hex') }));
  queue.on(stream, jobs, { from: 'earliest' });
  while ((await queue.counts()).waiting < 320) await setTimeout(200);
  return 'added';
}

const SCENARIOS: Record<string, (shared: Coordinator) => Promise<unknown>> = {
  'a large response': (shared) => respond(shared, 1, 32 * MIB),
  'many responses together': (shared) => respond(shared, 40, 2 * MIB),
  "a trigger's backlog": triggerBacklog,
  'a large result of once()': (shared) => sizeOrReason(shared.once('key', () => randomBytes(32 * MIB))),
  'a large cached value': (shared) =>
    sizeOrReason(shared.cache('cache', () => randomBytes(32 * MIB), { freshMs: 1000 }).get('key')),
};

const [scenario, path] = process.argv.slice(2);
await using shared = await openBackend(`sqlite:${path}`, { onWarning() {} });
console.log(JSON.stringify(await SCENARIOS[scenario!]!(shared as Coordinator)));
