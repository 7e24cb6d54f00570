/** Trials with several processes on one file. The integration tier runs them briefly, and the long tier in full. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, vi } from 'vitest';
import { column, connect, newPath, nextMessage, openApplication, processForTest } from './database.fixture.ts';

const WAIT = { timeout: 100_000, interval: 50 };

/** Processes open a new file at the same moment. Each must switch it to WAL mode or find that done, and migrate. */
export async function openTogether(processes: number, rounds: number): Promise<void> {
  const program = `
    process.on('message', async (file) => {
      const shared = sqlite(file, { busyTimeoutMs: 60_000 });
      await shared.prepare();
      await shared.queue('a').add(process.pid);
      await shared.close();
      process.send('done');
    });
    process.send('ready');`;
  const children = Array.from({ length: processes }, () => processForTest(program, ''));
  await Promise.all(children.map(nextMessage));
  for (let round = 0; round < rounds; round++) {
    const path = newPath();
    for (const child of children) child.send(path);
    await Promise.all(children.map(nextMessage));
    const db = connect(path);
    const found = { mode: column(db, 'pragma journal_mode'), jobs: column(db, 'select count(*) from quorate_job') };
    db.close();
    expect(found).toEqual({ mode: ['wal'], jobs: [processes] });
  }
}

/** Appends each acknowledgement to a file, which survives `kill -9` where a message to the parent might not. */
const INSTANCE = `
  import { appendFileSync } from 'node:fs';
  import { setTimeout as sleep } from 'node:timers/promises';
  import { defineActor, startActors } from 'quorate/actors';

  const note = (kind, id) => appendFileSync(path + '.notes', kind + ' ' + id + '\\n');
  const db = connect();
  const shared = sqlite(db, { onWarning() {} });
  const run = (text, ...values) => void db.prepare(text).run(...values);
  const ttlMs = 1000;
  const [jobs, events] = [shared.queue('jobs'), shared.outbox('events')];
  const ledger = defineActor('ledger', {
    state: () => ({ ids: [] }),
    calls: { add: (self, id) => void self.state.ids.push(id) },
    reads: { ids: (self) => self.state.ids },
  });
  const starting = startActors(shared, { ledger }, { ttlMs });

  jobs.work(({ data, transaction }) => transaction(() => run('insert into done values (?)', data)), { ttlMs });
  events.relay(({ key, body }) => run('insert into delivered values (?, ?)', key, body), { ttlMs });

  const workloads = {
    job: (id) => jobs.add(id, id.endsWith('0') ? { key: 'ordered' } : {}),
    message: (id) =>
      shared.transaction(() => {
        run('insert into sent values (?)', id);
        shared.within(db).send(events, { key: 'a', body: id });
      }),
    // Loses an update, and so repeats a number, if two holders ever write.
    increment: (id) =>
      shared.lock('counter', { ttlMs }).run(async (held) => {
        const { count } = db.prepare('select count(*) as count from counted').get();
        await sleep(1);
        await shared.transaction(() => {
          shared.within(db).guard(held);
          run('insert into counted values (?, ?)', id, count);
        });
      }),
    call: async (id) => (await starting).ledger(id.at(-1)).add(id),
  };
  let isRunning = true;
  const loops = Object.entries(workloads).map(async ([kind, work]) => {
    for (let number = 0; isRunning; await sleep(10)) {
      const id = process.pid + '-' + number++;
      await work(id).then(() => note(kind, id), () => {});
    }
  });
  process.on('message', async () => {
    isRunning = false;
    await Promise.all(loops);
    const actors = await starting;
    const read = (id) => actors.ledger(id).ids().catch(() => sleep(50).then(() => read(id)));
    process.send((await Promise.all([...'0123456789'].map(read))).flat());
  });`;

const KINDS = ['job', 'message', 'increment', 'call'] as const;

/** Four processes run queues, locks, an outbox and actors, while one after the other is killed and replaced. */
export async function killRepeatedly(kills: number): Promise<void> {
  const { path, db, shared } = await openApplication();
  db.exec(`create table done (id); create table sent (id); create table delivered (key, id);
    create table counted (id, number)`);
  appendFileSync(`${path}.notes`, '');
  const acknowledged = (kind: string): string[] =>
    readFileSync(`${path}.notes`, 'utf8')
      .split('\n')
      .flatMap((line) => (line.startsWith(`${kind} `) ? [line.slice(kind.length + 1)] : []));
  const progress = async (kinds: readonly string[], by: ChildProcess | undefined): Promise<void> => {
    const count = (kind: string): number =>
      acknowledged(kind).filter((id) => !by || id.startsWith(`${by.pid}-`)).length;
    const before = kinds.map(count);
    await vi.waitFor(() => expect(kinds.filter((kind, at) => count(kind) === before[at])).toEqual([]), WAIT);
  };
  const children = Array.from({ length: 4 }, () => processForTest(INSTANCE, path));
  await progress(KINDS, undefined);
  for (let kill = 0; kill < kills; kill++) {
    const victim = children[kill % 4]!;
    await progress(['job', 'message'], victim);
    await sleep(Math.random() * 30);
    victim.kill('SIGKILL');
    await once(victim, 'exit');
    children[kill % 4] = processForTest(INSTANCE, path);
    // Lets leases expire, so that later kills hit new owners.
    if (kill % 4 === 3) await progress(KINDS, undefined);
  }
  await Promise.all(children.map((child) => progress(['job'], child)));
  for (const child of children) child.send('stop');
  const called = (await Promise.all(children.map((child) => nextMessage<string[]>(child)))).sort(
    (a, b) => b.length - a.length,
  )[0]!;
  await vi.waitFor(async () => {
    const { waiting, running, delayed } = await shared.queue('jobs').counts();
    expect({ jobs: waiting + running + delayed, outboxes: await shared.outboxes() }).toEqual({ jobs: 0, outboxes: [] });
  }, WAIT);
  for (const child of children) child.kill('SIGKILL');

  const ids = (table: string): unknown[] => column(db, `select id from ${table} order by rowid`);
  const stored = { job: ids('done'), message: ids('sent'), increment: ids('counted'), call: called };
  const missing = (kind: (typeof KINDS)[number]): string[] => {
    const present = new Set<unknown>(stored[kind]);
    return acknowledged(kind).filter((id) => !present.has(id));
  };
  expect({
    lost: KINDS.flatMap(missing),
    repeated: KINDS.filter((kind) => new Set<unknown>(stored[kind]).size < stored[kind].length),
    firstDeliveries: [...new Set(ids('delivered'))],
    numbers: column(db, 'select number from counted order by rowid'),
    integrity: column(db, 'pragma integrity_check'),
  }).toEqual({
    lost: [],
    repeated: [],
    firstDeliveries: stored.message,
    numbers: stored.increment.map((_, number) => number),
    integrity: ['ok'],
  });
}
