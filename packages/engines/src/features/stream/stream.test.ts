/** The feature in virtual time. The failures that need a real database are in `tests/backends/streams.test.ts`. */

import type { Env } from '@quorate/env';
import { kafkaPartitionOf } from '@quorate/patterns/partitioning';
import { describe, expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { memory } from '../../backends/memory/index.ts';
import { Coordinator } from '../../coordinator.ts';
import { kafkaTarget } from '../../integrations/kafka/index.ts';
import { webhookTarget } from '../../integrations/webhooks/index.ts';
import type { Backend } from '../../ports/backend.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { intercept, viewOf } from '../../runtime/intercept.ts';
import { observe } from '../../runtime/tracing/observe.ts';
import type { QueueSchema } from '../queue-jobs/schema.ts';
import type { StreamEvent } from './events.ts';
import type { StreamOptions } from './options.ts';
import type { Stream } from './stream.ts';

const [MINUTE, HOUR] = [60_000, 3_600_000];

interface Instance {
  readonly shared: Coordinator;
  readonly stream: Stream<string>;
  readonly requests: string[];
  readonly warnings: string[];
  isCut: boolean;
}

interface Site {
  readonly env: Env;
  readonly backend: Backend;
  open(options?: StreamOptions<string>): Instance;
  wait(ms: number): Promise<void>;
}

/** Each instance has its own link to the backend. */
function scenario(name: string, run: (site: Site) => Promise<void>): void {
  test(name, () =>
    simulated((_shared, env, backend) => {
      const open: Site['open'] = (options) => {
        const state = { requests: [] as string[], warnings: [] as string[], isCut: false };
        const streams = intercept(backend.streams, async (method, _subject, send) => {
          state.requests.push(method);
          if (state.isCut) throw new EngineError('unavailable', 'the link is cut', { outcome: 'not-applied' });
          return send();
        });
        const linked = viewOf(backend, (member) => {
          const value: unknown = member === 'streams' ? streams : Reflect.get(backend, member);
          return typeof value === 'function' ? value.bind(backend) : value;
        });
        const onWarning = ({ message }: { message: string }): void => void state.warnings.push(message);
        const shared = new Coordinator<never>(linked, env, undefined, { onWarning });
        return Object.assign(state, { shared, stream: shared.stream<string>('s', options) });
      };
      return run({ env, backend, open, wait: (ms) => sleep(env, ms) });
    }),
  );
}

/** The first character of each body is its key. Among 16 partitions, `a` and `b` have different ones. */
const entries = (...bodies: string[]) => bodies.map((body) => ({ key: body[0]!, body }));

async function all<E>(events: AsyncIterable<StreamEvent<E>>): Promise<StreamEvent<E>[]> {
  const found: StreamEvent<E>[] = [];
  for await (const event of events) found.push(event);
  return found;
}

const bodiesOf = async <E>(events: AsyncIterable<StreamEvent<E>>): Promise<E[]> =>
  (await all(events)).map(({ body }) => body);

const upperCase: QueueSchema<string> = {
  '~standard': {
    version: 1,
    validate: async (value) =>
      value === 'bad' ? { issues: [{ message: 'is bad' }] } : { value: String(value).toUpperCase() },
  },
};

describe('appending and reading', () => {
  scenario('concurrent calls keep their order, share requests, and partition keys as Kafka does', async ({ open }) => {
    const { shared, stream, requests } = open();
    const bodies = Array.from({ length: 50 }, (_, index) => `${index}`);
    await Promise.all(bodies.map((body) => shared.stream('s').append([{ key: body, body }])));
    const events = await all(stream.read());
    expect(events).toMatchObject(
      bodies.map((body, at) => ({ body, position: at + 1, partition: kafkaPartitionOf(body, 16) })),
    );
    expect(requests.filter((method) => method === 'append').length).toBeLessThanOrEqual(2);
  });

  scenario('wrong arguments are refused', async ({ open }) => {
    const { shared, stream } = open({ partitions: 2, schema: upperCase });
    await stream.append(entries('a'));
    const calls = [
      () => stream.append(entries('good', 'bad')),
      () => stream.append([{ key: 'a', body: 'x'.repeat(2 ** 20) }]),
      () => stream.append([{ body: 'a' } as never]),
      () => stream.append(entries('a'), { tx: {} as never }),
      () => shared.stream('s', { partitions: 3 }).append(entries('a')),
      () => stream.seek('g', 3),
      () => stream.redrive('unknown'),
      async () => shared.stream(''),
      async () => stream.consume('g', () => {}, { whenPoisoned: 'drop' as never }),
    ];
    const outcomes: unknown[] = [];
    for (const call of calls) outcomes.push(await call().catch(({ code, reason }) => reason ?? code));
    const invalid = 'invalid-argument';
    expect(outcomes).toEqual([
      'schema-mismatch',
      'too-large',
      invalid,
      'unsupported',
      'mismatch',
      invalid,
      'not-found',
      invalid,
      invalid,
    ]);
    expect(await bodiesOf(stream.read())).toEqual(['A']);
  });

  scenario('a follower waits for events through an outage, and ends with its signal', async ({ open, wait }) => {
    const [writer, reader, stop] = [open(), open(), new AbortController()];
    await writer.stream.append(entries('a1', 'a2'));
    const followed = bodiesOf(reader.stream.read({ after: 1, follow: true, signal: stop.signal }));
    await wait(1000);
    reader.isCut = true;
    await writer.stream.append(entries('b1'));
    await wait(MINUTE);
    reader.isCut = false;
    await wait(2000);
    stop.abort();
    expect(await followed).toEqual(['a2', 'b1']);
  });

  scenario('a reader notices that a failover has reused or lost its position', async ({ open }) => {
    const { stream } = open();
    await stream.append(entries('a1', 'a2'));
    const [first] = await all(stream.read());
    expect(await bodiesOf(stream.read({ after: first }))).toEqual(['a2']);
    for (const after of [{ position: 1, id: 'of a lost event' }, 3])
      await expect(all(stream.read({ after }))).rejects.toMatchObject({ code: 'mismatch' });
  });
});

describe('consumers', () => {
  scenario('a new consumer gets work within a batch, without a pause or a duplicate', async ({ open, wait, env }) => {
    const [first, second] = [open({ partitions: 4 }), open()];
    await first.stream.append(
      Array.from({ length: 4000 }, (_, index) => ({ key: `k${index % 40}`, body: `${index}` })),
    );
    const seen: { by: string; body: string; at: number }[] = [];
    const startedAt = env.clock.monotonic();
    const handler = (by: string) => (event: StreamEvent<string>) =>
      wait(10).then(() => seen.push({ by, body: event.body, at: env.clock.monotonic() - startedAt }));
    first.stream.consume('g', handler('first'));
    await wait(1500);
    second.stream.consume('g', handler('second'));
    await wait(MINUTE);
    expect([seen.length, new Set(seen.map(({ body }) => body)).size]).toEqual([4000, 4000]);
    expect(seen.find(({ by }) => by === 'second')!.at).toBeLessThan(2600);
    expect(seen.filter(({ by }) => by === 'second').length).toBeGreaterThan(1000);
    expect(Math.max(...seen.slice(1).map(({ at }, index) => at - seen[index]!.at))).toBeLessThan(20);
  });

  scenario(
    'a consumer that has lost its partition stops, and only that partition is delayed',
    async ({ open, wait }) => {
      const [lost, other] = [open(), open()];
      const seen: string[] = [];
      await other.stream.append(entries('a1', 'a2'));
      lost.stream.consume('g', async ({ body, signal }) => {
        lost.isCut = true;
        await wait(30_000);
        seen.push(`lost ${body} ${signal.reason?.code}`);
      });
      await wait(100);
      other.stream.consume('g', ({ body, attempt }) => seen.push(`${body} attempt ${attempt}`));
      await other.stream.append(entries('b1'));
      await wait(100);
      expect(seen).toEqual(['b1 attempt 1']);
      await wait(15_000);
      lost.isCut = false;
      await wait(MINUTE);
      expect(seen.slice(1)).toEqual(['a1 attempt 2', 'a2 attempt 1', 'lost a1 lease-lost']);
      expect(await other.stream.groups()).toMatchObject([{ lag: 0 }]);
    },
  );

  scenario('a slow handler keeps its partition, and fails after runMaxMs', async ({ open, wait }) => {
    const seen: string[] = [];
    await open().stream.append(entries('a slow', 'a hangs'));
    for (const _ of [1, 2])
      open().stream.consume('g', ({ body }) => wait(body === 'a slow' && seen.push(body) ? 50_000 : HOUR), {
        runMaxMs: MINUTE,
        attemptsMax: 1,
      });
    await wait(3 * MINUTE);
    const [group] = await open().stream.groups();
    expect({ seen, group }).toMatchObject({
      seen: ['a slow'],
      group: { lag: 1, stopped: 1, errorDetails: { code: 'timed-out' } },
    });
  });

  scenario('a retry holds back its partition, so redelivery never reorders', async ({ open, wait }) => {
    const [{ stream }, seen] = [open(), [] as string[]];
    await stream.append(entries('a1', 'a2', 'a3', 'b1'));
    stream.consume('g', ({ body, attempt }) => {
      seen.push(body);
      if (body === 'a2' && attempt < 3) throw new Error('not yet');
    });
    await wait(MINUTE);
    expect(seen.filter((body) => body !== 'b1')).toEqual(['a1', 'a2', 'a2', 'a2', 'a3']);
    expect(seen.indexOf('b1')).toBeLessThan(3);
    expect(await stream.groups()).toMatchObject([{ lag: 0, position: 4, error: 'not yet' }]);
  });

  scenario(
    'a poison event in a batch is isolated and stops its partition until redrive or skip',
    async ({ open, wait }) => {
      const [{ stream, warnings }, done] = [open(), [] as string[]];
      await stream.append(entries('a1', 'a poison', 'a3', 'b1'));
      let attempts = 0;
      stream.consumeBatches(
        'g',
        (events) => {
          if (events.some(({ body }) => body === 'a poison')) throw new Error(`refused ${++attempts}`);
          done.push(...events.map(({ body }) => body));
        },
        { attemptsMax: 3 },
      );
      await wait(HOUR);
      expect(await stream.groups()).toMatchObject([{ position: 1, lag: 2, stopped: 1, error: 'refused 6' }]);
      expect(warnings.at(-1)).toContain('has stopped partition');
      expect(await stream.redrive('g')).toBe(1);
      await wait(HOUR);
      expect([attempts, await stream.skip('g')]).toEqual([9, 1]);
      await wait(1000);
      expect(done.toSorted()).toEqual(['a1', 'a3', 'b1']);
      expect(await all(stream.deadLetters('g').read())).toMatchObject([
        { body: 'a poison', failure: { position: 2, error: 'refused 9' } },
      ]);
    },
  );

  scenario(
    'an event that crashes its consumer becomes a dead letter, and its neighbours do not',
    async ({ open, wait }) => {
      const [{ stream }, done] = [open(), new Set<string>()];
      await stream.append(entries('a1', 'a kills', 'a3'));
      let crashes = 0;
      const start = (): void => {
        const instance = open();
        instance.stream.consume(
          'g',
          ({ body }) => {
            if (body !== 'a kills') return done.add(body);
            [instance.isCut, crashes] = [true, crashes + 1];
            void instance.shared.close({ timeoutMs: 0 });
            start();
            return wait(HOUR);
          },
          { whenPoisoned: 'skip' },
        );
      };
      start();
      await wait(10 * MINUTE);
      expect({ done: [...done], dead: await bodiesOf(stream.deadLetters('g').read()), crashes }).toEqual({
        done: ['a1', 'a3'],
        dead: ['a kills'],
        crashes: 7,
      });
    },
  );

  scenario('an event that does not match the schema fails alone', async ({ open, wait }) => {
    const [{ stream }, batches] = [open({ schema: upperCase }), [] as string[][]];
    await open().stream.append(entries('b1', 'bad', 'b3'));
    stream.consumeBatches('g', (events) => batches.push(events.map(({ body }) => body)), { whenPoisoned: 'skip' });
    await wait(1000);
    expect([batches, await bodiesOf(stream.deadLetters('g').read())]).toEqual([[['B1'], ['B3']], ['bad']]);
  });

  scenario('a seek during a batch is not undone when the batch ends', async ({ open, wait }) => {
    const [{ stream }, seen] = [open(), [] as string[]];
    await stream.append(entries('a1', 'a2', 'a3'));
    stream.consumeBatches('g', (events) => wait(1000).then(() => seen.push(events.map(({ body }) => body).join())));
    await wait(500);
    await stream.seek('g', 2);
    await wait(MINUTE);
    expect(seen).toEqual(['a1,a2,a3', 'a2,a3']);
  });

  scenario('stop() stores the progress, and removeGroup() stops the consumers', async ({ open, wait }) => {
    const [{ stream, warnings }, seen] = [open(), [] as string[]];
    await stream.append(entries('a1', 'a2', 'a3'));
    const handler = ({ body }: StreamEvent<string>) => wait(100).then(() => seen.push(body));
    const consumer = stream.consume('g', handler);
    await wait(150);
    await consumer.stop();
    expect(await stream.groups()).toMatchObject([{ position: 2, lag: 1 }]);
    stream.consume('g', handler);
    await wait(1000);
    await stream.removeGroup('g');
    await stream.append(entries('a4'));
    await wait(MINUTE);
    expect([seen, await stream.groups(), warnings]).toEqual([
      ['a1', 'a2', 'a3'],
      [],
      [expect.stringContaining('removed')],
    ]);
  });

  scenario('an idle consumer leaves its stream alone', async ({ open, wait }) => {
    const { stream, requests } = open();
    stream.consume('g', () => {});
    await stream.append(entries('a1'));
    // After its last batch, it looks once more for the reminders of other coordinators, an hour later.
    await wait(HOUR + MINUTE);
    requests.length = 0;
    await wait(3 * HOUR);
    expect(requests).toEqual([]);
  });

  test('the Kafka and webhook targets are handlers', async () => {
    await using shared = memory({ onWarning() {} });
    const [stream, sent] = [shared.stream<string>('s'), [] as unknown[]];
    await stream.append(entries('a1'));
    const [{ id }] = (await all(stream.read())) as [StreamEvent<string>];
    stream.consume(
      'kafka',
      kafkaTarget({ send: async ({ messages }: { messages: unknown[] }) => sent.push(messages[0]) }, { topic: 't' }),
    );
    await expect.poll(() => stream.groups()).toMatchObject([{ lag: 0 }]);
    const fetch = async (_url: string, request: object) => ({ status: sent.push(request) && 410 });
    stream.consume('hook', webhookTarget({ url: 'https://example.com/', secret: `whsec_${'A'.repeat(44)}`, fetch }));
    await expect.poll(() => stream.groups()).toMatchObject([{ name: 'hook', stopped: 1 }, { name: 'kafka' }]);
    expect(sent).toMatchObject([
      { key: 'a', value: '"a1"', headers: { id, position: '1' } },
      { body: '"a1"', headers: { 'webhook-id': id } },
    ]);
  });

  scenario('the trace context travels from the producer to the consumer', async ({ open, wait }) => {
    const [{ stream }, received] = [open(), [] as unknown[]];
    const observing = observe((kind, call) => {
      const { traceContext } = call as { traceContext: Record<string, string> };
      if (kind === 'stream.append') traceContext['traceparent'] = '00-1';
      if (kind === 'stream.consume') received.push(traceContext);
      return () => {};
    });
    await stream.append(entries('a1'));
    stream.consume('g', () => {});
    await wait(1000);
    observing[Symbol.dispose]();
    expect(received).toEqual([{ traceparent: '00-1' }]);
  });
});

describe('retention', () => {
  scenario('trimming keeps what a group has not handled, and leaves its lag exact', async ({ open, wait }) => {
    const { stream } = open({ keepMs: MINUTE });
    await stream.append(entries(...Array.from({ length: 2500 }, (_, index) => `${'ab'[index % 2]}${index}`)));
    await stream.seek('slow', 2401);
    stream.consume('fast', () => {});
    await wait(2 * HOUR);
    const groups = [{ lag: 0 }, { lag: 100, position: 2400, stopped: 0 }];
    expect(await stream.status()).toMatchObject({ events: 100, position: 2500, groups });
    expect((await all(stream.read()))[0]).toMatchObject({ position: 2401 });
    await stream.removeGroup('slow');
    await wait(2 * HOUR);
    expect(await stream.status()).toMatchObject({ events: 0, groups: [{ lag: 0, stopped: 0 }] });
  });

  scenario('a producer trims, and one that sets no retention keeps the stored value', async ({ open, wait }) => {
    await open({ keepMs: MINUTE }).stream.append(entries('a1'));
    await wait(2 * MINUTE);
    await open().stream.append(entries('a2'));
    await wait(1000);
    expect(await bodiesOf(open().stream.read())).toEqual(['a2']);
  });

  scenario('a new group cannot ask for events that retention has deleted', async ({ open, wait }) => {
    const [{ stream, warnings }, seen] = [open({ keepMs: MINUTE }), [] as string[]];
    await stream.append(entries('a1'));
    await wait(2 * MINUTE);
    await stream.append(entries('a2'));
    await wait(1000);
    for (const from of ['earliest', new Date(0)] as const) {
      await expect(stream.seek('sought', from)).rejects.toMatchObject({ reason: 'trimmed' });
      stream.consume(`rebuilt-${typeof from}`, ({ body }) => seen.push(`rebuilt ${body}`), { from });
      await wait(1000);
    }
    stream.consume('default', ({ body }) => seen.push(body));
    await wait(1000);
    expect([seen, warnings[0]]).toEqual([['a2'], expect.stringContaining('start at position 2')]);
  });

  scenario('a group or a reader behind the hard limit gets an error, never a gap', async ({ open, wait }) => {
    const [{ stream, warnings }, seen] = [open({ keepMaxMs: MINUTE }), [] as string[]];
    await stream.seek('g', 'earliest');
    await stream.append(entries('a1'));
    await wait(2 * MINUTE);
    await stream.append(entries('a2', 'b1'));
    await wait(1000);
    await expect(all(stream.read({ after: 0 }))).rejects.toMatchObject({ reason: 'trimmed' });
    await expect(stream.seek('g', 1)).rejects.toMatchObject({ reason: 'trimmed' });
    stream.consume('g', ({ body }) => seen.push(body));
    await wait(1000);
    expect([seen, warnings]).toEqual([['b1'], [expect.stringContaining('has missed events')]]);
    expect(await stream.groups()).toMatchObject([{ stopped: 1, error: expect.stringContaining('1 unread') }]);
    await stream.skip('g');
    await wait(1000);
    expect(seen).toEqual(['b1', 'a2']);
  });

  scenario('a trim that races with a new group deletes nothing', async ({ open, wait, backend }) => {
    const { stream } = open({ keepMs: MINUTE });
    await stream.append(entries('a1'));
    const { streams } = backend as Required<Backend>;
    const swap = streams.swap;
    streams.swap = async (...request) => {
      streams.swap = swap;
      await stream.seek('late', 'earliest');
      return streams.swap(...request);
    };
    await stream.append(entries('a2'));
    await wait(3 * MINUTE);
    expect(await stream.status()).toMatchObject({ events: 2, groups: [{ name: 'late', lag: 2 }] });
  });
});
