/** A codec covers everything that reveals a value. */
import type { DatabaseSync } from 'node:sqlite';
import { type Codec, type Coordinator, idempotency } from '@quorate/engines';
import { type SqliteDatabase, sqlite } from '@quorate/engines/sqlite';
import { Hono } from 'hono';
import { defineActor, startActors } from 'quorate/actors';
import { describe, expect, test } from 'vitest';
import { QUEUES } from '../features.fixture.ts';
import { MEMORY, Trial } from '../trial.fixture.ts';
import { CARRIERS, type Carrier, encrypting } from '../values.fixture.ts';
import { temporaryDatabase } from './sqlite.fixture.ts';

type Writer = Pick<Carrier, 'name' | 'store'> & Partial<Pick<Carrier, 'load'>>;

/** The places that store a digest of a value, to recognise its repeat. */
const DIGESTS: readonly Writer[] = [
  { name: 'the ID of a job', store: (shared, name, value) => shared.queue(name).add(value, { id: 'id' }) },
  {
    name: 'the ID of an event',
    store: (shared, name, body) => shared.stream(name).append([{ key: 'key', id: 'id', body }]),
  },
  {
    name: 'the body of once()',
    store: (shared, name, value) => shared.once(name, () => {}, { body: JSON.stringify(value) }),
  },
  {
    name: 'the request of the middleware',
    async store(shared, name, value) {
      const app = new Hono().onError((error) => Promise.reject(error)).use(idempotency(shared, { sender: () => name }));
      const headers = { 'idempotency-key': 'key', 'content-type': 'application/json' };
      await app.post('/', (c) => c.text('')).request('/', { method: 'POST', headers, body: JSON.stringify(value) });
    },
  },
  {
    name: 'the dedupe key of a request, across a restart',
    async store(shared, name, value) {
      const workflow = shared.workflow(name, async (wf, input: unknown): Promise<void> => {
        if (input === null) return;
        await (await wf.request('ask')).reply(input);
        return wf.restart(null);
      });
      await workflow.start('id', value);
      workflow.work();
      await workflow.request('id', 'ask', value, { dedupeKey: 'key' });
      await workflow.result('id');
    },
  },
];

const WRITERS: readonly Writer[] = [...CARRIERS, ...DIGESTS];

/** Its output depends only on the number of calls, so it tells nothing about a value. */
function vault(): Codec {
  const texts: string[] = [];
  return { encode: (text) => String(texts.push(text) - 1), decode: (index) => texts[Number(index)]! };
}

/** Returns the requests that the backend receives in a simulation, which differ only if something reveals `value`. */
async function requestsFor(writer: Writer, value: unknown, codec: Codec | undefined): Promise<string[]> {
  const requests: string[] = [];
  const shown = (_: string, part: unknown): unknown =>
    part instanceof Uint8Array ? Buffer.from(part).toString() : typeof part === 'bigint' ? `${part}` : part;
  await MEMORY.run(undefined, async (site) => {
    const trial = new Trial(site, QUEUES);
    const [first, second] = [0, 1].map(() => {
      const instance = trial.instance(codec && { codec });
      instance.gate = (send, method, parameters) => {
        requests.push(`${method} ${JSON.stringify(parameters, shown)}`);
        return send();
      };
      return instance.shared;
    });
    await writer.store(first!, 'name', value);
    await writer.load?.(second!, 'name');
    await trial.end();
  });
  return requests;
}

describe('the requests to the backend do not depend on a value', () => {
  const [one, other] = [{ text: '4821' }, { text: '1234' }];

  test.each(WRITERS)('$name', async (writer) => {
    expect(await requestsFor(writer, one, vault())).toEqual(await requestsFor(writer, other, vault()));
  });

  test.each(DIGESTS)('but without a codec they do: $name', async (writer) => {
    expect(await requestsFor(writer, one, undefined)).not.toEqual(await requestsFor(writer, other, undefined));
  });
});

describe('a process without the codec stores no value, although it has not called prepare()', () => {
  const SECRET = { text: 'pin-4821' };

  async function expectRefusal(write: (shared: Coordinator<SqliteDatabase>, db: DatabaseSync) => Promise<unknown>) {
    const db = temporaryDatabase();
    await using application = sqlite(db, { codec: encrypting() });
    await application.prepare();
    await using web = sqlite(db, { onWarning() {} });
    await expect(write(web, db)).rejects.toMatchObject({ message: expect.stringContaining('uses a codec') });
    await web.close();
    expect(Buffer.from(db.serialize()).includes('pin-4821')).toBe(false);
  }

  // The Consul and DNS gateways need registrations in plain text. A job completes without its result.
  test.each(WRITERS.filter(({ name }) => !['registrations', 'caches', 'job results'].includes(name)))(
    '$name',
    (writer) => expectRefusal((web) => writer.store(web as Coordinator, 'name', SECRET)),
  );

  test('the alarm of an actor whose state has not changed', () =>
    expectRefusal(async (web) => {
      const timer = defineActor('timer', {
        state: () => ({}),
        calls: { set: (self, argument: object) => self.alarm('ring', { delayMs: 60_000, argument }) },
        alarms: { ring(_self, _argument: object) {} },
      });
      await (await startActors(web, { timer }, { shards: 2, tls: false })).timer('one').set(SECRET);
    }));

  test('caches, which return the value without sharing it', async () => {
    const db = temporaryDatabase();
    await using application = sqlite(db, { codec: encrypting() });
    await application.prepare();
    await using web = sqlite(db, { onWarning() {} });
    expect(await web.cache('name', () => SECRET, { freshMs: 60_000 }).get('key')).toEqual(SECRET);
    await web.close();
    expect(Buffer.from(db.serialize()).includes('pin-4821')).toBe(false);
  });

  const WITHIN: Record<string, (shared: Coordinator<SqliteDatabase>, db: DatabaseSync) => unknown> = {
    job: (shared, db) => shared.within(db).add(shared.queue('name'), SECRET),
    event: (shared, db) => shared.within(db).append(shared.stream('name'), [{ key: 'key', body: SECRET }]),
    run: (shared, db) =>
      shared.within(db).start(
        shared.workflow('name', async (_wf, _input: object) => {}),
        'id',
        SECRET,
      ),
    signal: (shared, db) =>
      shared.within(db).signal(
        shared.workflow('name', async () => {}),
        'id',
        'go',
        SECRET,
      ),
    schedule: (shared, db) =>
      shared.within(db).schedules(shared.queue('name')).put('id', { everyMs: 1000, input: SECRET }),
    'once()': (shared, db) => shared.within(db).once('key', () => SECRET),
  };

  test.each(Object.entries(WITHIN))('%s in a synchronous transaction', (_name, write) =>
    expectRefusal((web, db) => web.transaction(() => write(web, db))),
  );
});
