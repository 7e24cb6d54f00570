/** A value has one meaning, whenever it is read. */
import type { Coordinator, QueueSchema } from '@quorate/engines';
import { sqlite } from '@quorate/engines/sqlite';
import { sandbox } from '@quorate/engines/testing';
import { describe, expect, test } from 'vitest';
import { encrypting } from '../values.fixture.ts';
import { temporaryDatabase } from './sqlite.fixture.ts';

type Fields = Record<string, unknown>;

const schemaOf = (parse: (input: Fields) => unknown, isAsync = false): QueueSchema<Fields, Fields> => ({
  '~standard': {
    version: 1,
    validate(input) {
      const value = parse(input as Fields) as Fields | undefined;
      const result = value === undefined ? { issues: [{ message: 'invalid' }] } : { value };
      return isAsync ? Promise.resolve(result) : result;
    },
  },
});

let references = 0;
/** It generates a default, and strips other fields. */
const generating = (isAsync = false) =>
  schemaOf(({ amount, reference = `r${++references}` }) => ({ amount, reference }), isAsync);
/** Its output is not a valid input. */
const toCents = ({ amount }: Fields): Fields | undefined =>
  typeof amount === 'number' ? { cents: amount * 100 } : undefined;
const INPUT = { amount: 20, password: 'secret' };

type Read = (value: unknown) => void;
interface Reader {
  /** Sends `INPUT`, and makes `read` receive it at least twice. */
  run(shared: Coordinator, schema: QueueSchema<Fields, Fields>, read: Read): Promise<unknown>;
  /** A run records the output when it first sees a value, so it needs no refusal. */
  readonly recordsOutput?: true;
}

function failingOnce(shared: Coordinator, schema: QueueSchema<Fields, Fields>, read: Read) {
  const queue = shared.queue('queue', { schema });
  queue.work(({ data, attempt }) => {
    read(data);
    if (attempt === 1) throw new Error('try again');
  });
  return queue;
}

const READERS: Record<string, Reader> = {
  'add()': { run: (...all) => failingOnce(...all).add(INPUT) },
  'addMany()': { run: (...all) => failingOnce(...all).addMany([{ data: INPUT }]) },
  'the job of a schedule': {
    run: (...all) => failingOnce(...all).schedules.put('id', { everyMs: 100_000, input: INPUT }),
  },
  events: {
    async run(shared, schema, read) {
      const stream = shared.stream('stream', { schema });
      await stream.append([{ key: 'key', body: INPUT }]);
      stream.consume('group', ({ body }) => read(body));
      for await (const { body } of stream.read()) read(body);
    },
  },
  'the input of a run': {
    recordsOutput: true,
    run(shared, schema, read) {
      const workflow = shared.workflow(
        'workflow',
        async (wf, input) => {
          read(input);
          await wf.step('step', () => {});
        },
        { schema },
      );
      workflow.work();
      return workflow.start('id', INPUT);
    },
  },
  signals: {
    recordsOutput: true,
    async run(shared, schema, read) {
      const workflow = shared.workflow(
        'workflow',
        async (wf) => {
          read(await wf.receive('paid'));
          await wf.step('step', () => {});
        },
        { signals: { paid: schema } },
      );
      workflow.work();
      await workflow.start('id');
      await workflow.signal('id', 'paid', INPUT);
    },
  },
};

const TRIGGER: Reader = {
  async run(shared, schema, read) {
    const stream = shared.stream('stream');
    failingOnce(shared, schema, read).on(stream, () => ({ data: INPUT }), { from: 'earliest' });
    await stream.append([{ key: 'key', body: null }]);
  },
};

async function readsOf({ run }: Reader, schema: QueueSchema<Fields, Fields>): Promise<unknown[]> {
  // A schedule's times are multiples of its interval, and exactly one must fall into the test.
  await using box = sandbox({ ioMaxMs: 0, repeat: true, now: 1_800_000_001_000 });
  const reads: unknown[] = [];
  await run(box.instance({ codec: encrypting(), onWarning() {} }), schema, (value) => reads.push(value));
  await box.advance(150_000);
  expect(reads.length).toBeGreaterThan(1);
  return [...new Map(reads.map((value) => [JSON.stringify(value), value])).values()];
}

describe.each(Object.entries({ ...READERS, 'the job of a trigger': TRIGGER }))('%s', (_name, reader) => {
  test.each([false, true])('has one generated default (asynchronous: %s)', async (isAsync) => {
    expect(await readsOf(reader, generating(isAsync))).toEqual([{ amount: 20, reference: expect.any(String) }]);
  });

  test('keeps a default of the current time beside a transformed field', async () => {
    // The time does not pass within one call.
    let time = 0;
    const schema = schemaOf(({ amount, at = time }) => {
      void setImmediate(() => time++);
      return typeof amount === 'number' ? { amount: `${amount} EUR`, at } : undefined;
    });
    expect(await readsOf(reader, schema)).toEqual([{ amount: '20 EUR', at: expect.any(Number) }]);
  });

  test('is transformed once', async () => {
    expect(await readsOf(reader, schemaOf(toCents))).toEqual([{ cents: 2000 }]);
    const doubling = schemaOf(({ amount }) => ({ amount: 2 * (amount as number) }));
    expect(await readsOf(reader, doubling)).toEqual([{ amount: 40 }]);
  });
});

describe.each(Object.entries(READERS))('a schema that both transforms and generates: %s', (_name, reader) => {
  const schema = schemaOf((input) => toCents(input) && { ...toCents(input), reference: ++references });
  if (reader.recordsOutput) test('runs once', async () => expect(await readsOf(reader, schema)).toHaveLength(1));
  else test('is refused', () => expect(readsOf(reader, schema)).rejects.toMatchObject({ code: 'invalid-argument' }));
});

test('an output that cannot be stored is accepted, unless another part of it changes', async () => {
  class Money {
    readonly #cents = 1;
    get cents(): number {
      return this.#cents;
    }
  }
  await using box = sandbox({ ioMaxMs: 0 });
  const add = (more: () => Fields) =>
    box
      .instance()
      .queue('queue', { schema: schemaOf(() => ({ money: new Money(), ...more() })) })
      .add(INPUT);
  await add(() => ({}));
  await expect(add(() => ({ reference: ++references }))).rejects.toMatchObject({ code: 'invalid-argument' });
});

test('stripped fields are not stored, and a repeat is compared by its input', async () => {
  await using box = sandbox({ ioMaxMs: 0 });
  const shared = box.instance();
  const [queue, stream] = [
    shared.queue('queue', { schema: generating() }),
    shared.stream('s', { schema: generating() }),
  ];
  const senders = [
    (data: Fields) => queue.add(data, { id: 'id' }),
    (body: Fields) => stream.append([{ key: 'key', id: 'id', body }]),
  ];
  for (const send of senders) {
    await send(INPUT);
    await send(INPUT);
    await expect(send({ amount: 21 })).rejects.toMatchObject({ code: 'mismatch' });
  }
  const { events } = await stream.browse();
  const stored = [(await queue.get('id'))!.data, ...events.map(({ body }) => body)];
  expect(stored).toEqual(Array(2).fill({ amount: 20, reference: expect.any(String) }));
});

test('stripped fields are not stored beside a transformed one either', async () => {
  await using box = sandbox({ ioMaxMs: 0 });
  const queue = box.instance().queue('queue', { schema: schemaOf(({ amount }) => ({ amount: `${amount} EUR` })) });
  expect((await queue.get(await queue.add(INPUT)))!.data).toEqual({ amount: 20 });
});

describe('a value whose readers generate their own defaults', () => {
  /** Each sends `value`, and returns what is stored of it. */
  const SENDERS: Record<
    string,
    (shared: Coordinator, schema: QueueSchema<Fields, Fields>, value: Fields) => Promise<unknown>
  > = {
    async 'the schedule of a queue'(shared, schema, input) {
      const { schedules } = shared.queue('queue', { schema });
      await schedules.put('id', { everyMs: 1000, input });
      return (await schedules.get('id'))!.input;
    },
    async 'the schedule of a workflow'(shared, schema, input) {
      const { schedules } = shared.workflow('workflow', async () => {}, { schema });
      await schedules.put('id', { everyMs: 1000, input });
      return (await schedules.get('id'))!.input;
    },
    async 'a signal, whose repeat is compared by its input'(shared, schema, value) {
      const workflow = shared.workflow('workflow', async () => {}, { signals: { paid: schema } });
      await workflow.start('id');
      const send = (each: Fields) => workflow.signal('id', 'paid', each, { dedupeKey: 'key' });
      await send(value);
      await send(value);
      await expect(send({ ...value, password: 'other' })).rejects.toMatchObject({ code: 'mismatch' });
      return (await workflow.get('id'))!.signals[0]!.value;
    },
  };
  const nested = schemaOf(({ items }) => ({ items: (items as Fields[]).map(({ amount }) => ({ amount })) }));
  const renaming = schemaOf(({ total = 0, amount = total, reference = ++references }) => ({ amount, reference }));

  describe.each(Object.entries(SENDERS))('%s', (_name, send) => {
    test.each([
      ['loses the stripped fields, and gets no default', generating(true), INPUT, { amount: 20 }],
      ['loses them at every depth', nested, { items: [INPUT] }, { items: [{ amount: 20 }] }],
      ['keeps a field that decides the output', renaming, { total: 20 }, { total: 20 }],
    ])('%s', async (_title, schema, value, stored) => {
      await using box = sandbox({ ioMaxMs: 0 });
      expect(await box.result(send(box.instance(), schema, value))).toEqual(stored);
    });
  });
});

test('each job of a schedule has its own generated default', async () => {
  await using box = sandbox({ ioMaxMs: 0 });
  const queue = box.instance().queue('queue', { schema: generating() });
  const seen = new Set<unknown>();
  queue.work(({ data }) => void seen.add(data['reference']));
  await queue.schedules.put('id', { everyMs: 10_000, input: INPUT });
  await box.advance(35_000);
  expect(seen.size).toBeGreaterThanOrEqual(3);
});

test('a synchronous transaction stores the output too', async () => {
  const db = temporaryDatabase();
  await using shared = sqlite(db);
  await shared.prepare();
  const [queue, stream] = [
    shared.queue('queue', { schema: generating() }),
    shared.stream('s', { schema: generating() }),
  ];
  await shared.transaction(() => {
    shared.within(db).add(queue, INPUT, { id: 'id' });
    shared.within(db).append(stream, [{ key: 'key', body: INPUT }]);
  });
  const stored = [(await queue.get('id'))!.data, (await Array.fromAsync(shared.stream('s').read()))[0]!.body];
  expect(stored).toEqual(Array(2).fill({ amount: 20, reference: expect.any(String) }));
});
