/** A property test: random values come back unchanged from every feature, with and without a codec. */
import { Coordinator } from '../../coordinator.ts';
import type { Capability } from '../../ports/capabilities.ts';
import { sleep } from '../../runtime/async/time.ts';
import type { Codec } from '../../runtime/values/codec.ts';
import { expectEqual } from '../expect.ts';
import { type EngineCase, type EngineClient, withClients } from '../subject.ts';
import { exactTextOf, randomValue } from './random-values.ts';

interface Trip {
  readonly client: EngineClient;
  readonly writer: Coordinator<unknown>;
  readonly reader: Coordinator<unknown>;
  readonly name: string;
  readonly values: readonly unknown[];
  /** Compares what has arrived with `values`. */
  check(what: string, arrived: readonly unknown[]): void;
  until(condition: () => boolean): Promise<void>;
}

/** Like encryption, it never returns the same text twice. */
export function saltedCodec(): Codec {
  let salt = 0;
  return {
    encode: (text) => `${salt++} ${Buffer.from(text).toString('base64')}`,
    decode: (text) => Buffer.from(text.split(' ')[1]!, 'base64').toString(),
  };
}

/** The generator of Park and Miller. A subject's own random source is not seeded on a real server. */
function seeded(seed: number): { float(): number } {
  let state = seed;
  return {
    float() {
      state = (state * 48_271) % 2_147_483_647;
      return state / 2_147_483_647;
    },
  };
}

function valueCase(feature: string, count: number, run: (trip: Trip) => Promise<void>, needs?: Capability): EngineCase {
  return {
    name: `random values come back unchanged from ${feature}, with and without a codec`,
    run: (subject) =>
      withClients(subject, 2, async (...clients) => {
        const { env } = subject;
        const client = clients[0]!;
        if (needs !== undefined && !client.shared.capabilities.includes(needs)) return;
        const random = seeded(87_000 + feature.length);
        for (const codec of [undefined, saltedCodec()]) {
          // Another case may have recorded a codec in the namespace.
          const options = { codec, unencoded: codec === undefined, handleSignals: false };
          const [writer, reader] = clients.map(
            ({ shared }) => new Coordinator(shared.backend, env, undefined, options),
          );
          const values = Array.from({ length: count }, () => randomValue(random));
          const name = `values-${feature.replaceAll(/\W/g, '')}-${codec === undefined ? 'plain' : 'encoded'}`;
          const check: Trip['check'] = (what, arrived) => {
            for (const [index, value] of values.entries())
              expectEqual(exactTextOf(arrived[index]), exactTextOf(value), `${what} ${index} of ${name}`);
          };
          const until: Trip['until'] = async (condition) => {
            while (!condition()) await sleep(env, 10);
          };
          try {
            await run({ client, writer: writer!, reader: reader!, name, values, check, until });
          } finally {
            // `close()` would also disconnect the backend, which belongs to the client.
            await Promise.all([writer, reader].map((each) => each!.context.shutdown.close(10_000, NO_GRACE)));
          }
        }
      }),
  };
}

export const NO_GRACE: { readonly requestsMs: number; readonly jobsMs: number } = { requestsMs: 0, jobsMs: 0 };

async function inOrder<T>(items: readonly T[], map: (item: T, index: number) => Promise<unknown>): Promise<unknown[]> {
  const results: unknown[] = [];
  for (const item of items) results.push(await map(item, results.length));
  return results;
}

async function throughRecords({ writer, reader, name, values, check }: Trip): Promise<void> {
  const read = (shared: Coordinator<unknown>, source: readonly unknown[]): Promise<unknown[]> =>
    inOrder(values, (_, index) => shared.once(`${name}/${index}`, () => source[index]));
  check('the first result of once()', await read(writer, values));
  check('the stored result of once()', await read(reader, []));

  await writer.cache(name, () => values, { freshMs: 60_000 }).get('all');
  check('the cached value', await reader.cache(name, (): unknown[] => [], { freshMs: 60_000 }).get('all'));

  const steps = [{ name: 'echo', run: ({ input }: { readonly input: unknown }) => input }];
  await writer.sagas(name, steps).run('all', values);
  const end = await reader.sagas(name, steps).run('all', values);
  check("the saga's result", end.kind === 'completed' ? (end.results.get('echo') as unknown[]) : []);
}

async function throughQueue({ writer, reader, name, values, check }: Trip): Promise<void> {
  const queue = writer.queue(name);
  const ids = await queue.addMany(values.map((data) => ({ data })));
  const worker = reader.queue(name).work(({ data, progress }) => {
    progress(data);
    return data;
  });
  await worker.stopWhenEmpty();
  check('the result', await inOrder(ids, (id) => queue.result(id)));
  const { jobs } = await queue.list('completed');
  for (const field of ['data', 'progress'] as const)
    check(
      `the listed ${field}`,
      ids.map((id) => jobs.find((job) => job.id === id)?.[field]),
    );
}

async function throughWorkflow({ writer, reader, name, values, check }: Trip): Promise<void> {
  const define = (shared: Coordinator<unknown>) =>
    shared.workflow(name, async (wf, input: readonly unknown[]) => {
      const stepped = await Promise.all(input.map((value) => wf.step('echo', () => value)));
      return { stepped, signalled: await wf.receive<unknown[]>('values') };
    });
  const workflow = define(writer);
  await workflow.start('all', values);
  await workflow.signal('all', 'values', values);
  define(reader).work();
  const { stepped, signalled } = await workflow.result('all');
  check("the step's result", stepped);
  check('the signal', signalled);
  const { steps } = (await workflow.get('all'))!;
  const journalled = steps.filter(({ type }) => type === 'step').map(({ result }) => exactTextOf(result));
  expectEqual(journalled.sort(), values.map(exactTextOf).sort(), 'the results in the journal');
}

async function throughStream({ writer, reader, name, values, check, until }: Trip): Promise<void> {
  const bodies: unknown[] = [];
  await writer.stream(name).append(values.map((body) => ({ key: 'k', body })));
  reader.stream(name).consume('all', ({ body }) => void bodies.push(body), { from: 'earliest' });
  await until(() => bodies.length >= values.length);
  check('the event', bodies);
}

async function throughOutbox({ client, writer, reader, name, values, check, until }: Trip): Promise<void> {
  const bodies: unknown[] = [];
  const send = (tx: unknown): Promise<void> =>
    writer.outbox(name).send(tx, ...values.map((body) => ({ key: 'k', body })));
  await (client.transaction?.(send) ?? send(undefined));
  void reader.outbox(name).relay(({ body }) => void bodies.push(body));
  await until(() => bodies.length >= values.length);
  check('the message', bodies);
}

export const valueCases: Readonly<
  Record<'core' | 'queues' | 'workflows' | 'streams' | 'outboxes', readonly EngineCase[]>
> = {
  core: [valueCase('once(), caches and sagas', 10, throughRecords)],
  queues: [valueCase('a queue', 40, throughQueue, 'queues')],
  workflows: [valueCase('a workflow', 40, throughWorkflow, 'workflows')],
  streams: [valueCase('a stream', 40, throughStream, 'streams')],
  outboxes: [valueCase('an outbox', 40, throughOutbox, 'outboxes')],
};
