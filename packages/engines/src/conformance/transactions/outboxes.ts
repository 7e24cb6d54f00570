/** Cases for the transactional outbox. */
import type { Delivery, Outbox } from '../../features/outbox/outbox.ts';
import { sleep } from '../../runtime/async/time.ts';
import { expectCode, expectEqual, expectThat } from '../expect.ts';
import {
  type EngineCase,
  type EngineClient,
  type EngineSubject,
  hasOneWriter,
  waitUntil,
  withClients,
} from '../subject.ts';

type Sent = Outbox<unknown, number>;
let count = 0;

/**
 * Defines a case that gets its own outbox, opened through the first client. On a backend without outboxes, the case
 * only checks that opening one fails with `unsupported`.
 */
const outboxCase = (
  name: string,
  clients: number,
  run: (
    world: { readonly subject: EngineSubject; readonly outbox: Sent; open(client: EngineClient): Sent },
    ...clients: EngineClient[]
  ) => Promise<void>,
): EngineCase => ({
  name,
  run: (subject) =>
    withClients(subject, clients, async (...opened) => {
      const [first] = opened;
      if (first!.shared.backend.outboxes === undefined)
        return expectCode(
          async () => first!.shared.outbox('x'),
          'unsupported',
          'outbox() on a backend without outboxes',
        );
      count += 1;
      const open = ({ shared }: EngineClient): Sent => shared.outbox<number>(`${name} ${count}`);
      await run({ subject, outbox: open(first!), open }, ...opened);
    }),
});

/** Sends messages such as `a1` (key `a`, body 1), in a new transaction if the backend has transactions. */
async function send(client: EngineClient, outbox: Sent, ...messages: string[]): Promise<void> {
  const written = messages.map((text) => ({ key: text[0]!, body: Number(text.slice(1)) }));
  const sent = async (tx: unknown): Promise<void> => outbox.send(tx, ...written);
  await (client.transaction?.(sent) ?? sent(undefined));
}

const shown = ({ key, body }: Pick<Delivery<number>, 'key' | 'body'>): string => `${key}${body}`;

async function until({ env, ttlMs }: EngineSubject, what: string, condition: () => boolean): Promise<void> {
  for (let waitedMs = 0; !condition(); waitedMs += 10) {
    expectThat(waitedMs < 20 * ttlMs, `timed out waiting for ${what}`);
    await sleep(env, 10);
  }
}

const refusal = (retryable: boolean): Error => Object.assign(new Error('no'), { retryable });

export const outboxCases: readonly EngineCase[] = [
  outboxCase('a key with a later dead letter than was seen stays as it is', 1, async ({ subject, outbox }, first) => {
    await send(first!, outbox, 'a1', 'a2');
    const controller = new AbortController();
    const options = { signal: controller.signal, pollMs: 50, whenPoisoned: 'skip' } as const;
    const relaying = outbox.relay(() => Promise.reject(refusal(false)), options);
    await waitUntil(subject, 'the dead letters', async () => (await outbox.deadLetters()).length === 2);
    controller.abort();
    await relaying;
    const drop = (through: number) => first!.shared.backend.outboxes!.unpark(outbox.name, 'a', true, through);
    const [earlier, later] = await outbox.deadLetters();
    expectEqual([await drop(earlier!.position), await drop(later!.position)], [0, 2], 'the dropped dead letters');
  }),
  outboxCase('a message body can be any JSON value', 1, async ({ subject, outbox }, first) => {
    const bodies = [{ text: 'a\0b', odd: '😀"\\u0000\ud800' }, '\0', '', null, [], { '': 1 }] as unknown as number[];
    const messages = bodies.map((body) => ({ key: 'a', body }));
    const sent = async (tx: unknown): Promise<void> => outbox.send(tx, ...messages);
    await (first!.transaction?.(sent) ?? sent(undefined));
    const seen: unknown[] = [];
    const controller = new AbortController();
    const { signal } = controller;
    const relaying = outbox.relay(({ body }) => void seen.push(body), { signal, pollMs: 50 });
    await until(subject, 'all messages', () => seen.length === bodies.length);
    controller.abort();
    await relaying;
    expectEqual(seen, bodies, 'delivered bodies');
  }),
  outboxCase('many keys recover from failed deliveries, each in order', 1, async ({ subject, outbox }, first) => {
    const keys = ['"', "'", '\\', '?', 'é', 'É', ...'abcdefghijklmnopqrstuvwxyz'];
    const numbers = [0, 1, 2, 3];
    await send(first!, outbox, ...numbers.flatMap((number) => keys.map((key) => `${key}${number}`)));
    const seen: Delivery<number>[] = [];
    const deliver = (each: Delivery<number>): void => {
      if (each.body % 2 === 0 && each.attempt === 1) throw refusal(true);
      seen.push(each);
    };
    const controller = new AbortController();
    const relaying = outbox.relay(deliver, { signal: controller.signal, pollMs: 50, retryDelayMs: () => 20 });
    const of = (key: string): number[] => [...new Set(seen.filter((each) => each.key === key).map(({ body }) => body))];
    await until(subject, 'all messages', () => keys.every((key) => of(key).length === numbers.length));
    controller.abort();
    await relaying;
    for (const key of keys) expectEqual(of(key), numbers, `messages with key ${key}`);
  }),
  outboxCase(
    'committed messages are delivered in order per key and then removed',
    2,
    async ({ subject, outbox, open }, first, second) => {
      const seen: Delivery<number>[] = [];
      const controller = new AbortController();
      const relaying = open(second!).relay((each) => void seen.push(each), { signal: controller.signal, pollMs: 50 });
      for (let i = 0; i < 10; i++) await send(first!, outbox, `a${i}`, `b${i}`);
      await until(subject, '20 deliveries', () => seen.length >= 20);
      const numbers = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9];
      for (const key of ['a', 'b']) {
        const own = seen.filter((each) => each.key === key);
        expectEqual(
          own.map(({ body }) => body),
          numbers,
          `messages with key ${key}`,
        );
        expectThat(
          own.every(({ position }, i) => position > (own[i - 1]?.position ?? 0)),
          'positions must increase',
        );
      }
      expectEqual(new Set(seen.map(({ id }) => id)).size, 20, 'number of distinct ids');
      controller.abort();
      await relaying;
      const rest = new AbortController();
      const again = outbox.relay(() => expectThat(false, 'a delivered message must not be delivered again'), {
        signal: rest.signal,
      });
      await sleep(subject.env, 200);
      rest.abort();
      await again;
      expectEqual(await outbox.deadLetters(), [], 'dead letters');
    },
  ),
  outboxCase(
    'a transaction that commits late is not skipped, and one that rolls back sends nothing',
    2,
    async ({ subject, outbox, open }, first, second) => {
      if (first!.transaction === undefined) return;
      const seen: string[] = [];
      const controller = new AbortController();
      const relaying = open(second!).relay((each) => void seen.push(shown(each)), {
        signal: controller.signal,
        pollMs: 50,
      });
      const overtake = async (): Promise<void> => {
        await send(first!, outbox, 'b2');
        await until(subject, 'the message of the later transaction', () => seen.length === 1);
      };
      // With a single writer, no transaction can overtake another.
      if (hasOneWriter(first!)) await overtake();
      await first!.transaction(async (tx) => {
        await outbox.send(tx, { key: 'a', body: 1 });
        if (!hasOneWriter(first!)) await overtake();
      });
      const undone = first!.transaction(async (tx) => {
        await outbox.send(tx, { key: 'c', body: 3 });
        throw refusal(false);
      });
      await undone.catch(() => {});
      await send(first!, outbox, 'd4');
      await until(subject, 'the remaining messages', () => seen.length === 3);
      controller.abort();
      await relaying;
      expectEqual(seen.toSorted(), ['a1', 'b2', 'd4'], 'deliveries');
      expectEqual(seen[0], 'b2', 'first delivery');
    },
  ),
  outboxCase(
    'a dead letter blocks only its own key, until it is retried or dropped',
    1,
    async ({ subject, outbox }, client) => {
      const seen: string[] = [];
      const refused = new Set(['a1', 'b1']);
      const controller = new AbortController();
      const deliver = (each: Delivery<number>): void => {
        if (refused.has(shown(each))) throw refusal(each.key === 'b');
        seen.push(shown(each));
      };
      const options = { signal: controller.signal, pollMs: 50, attemptsMax: 2, retryDelayMs: () => 1 };
      const relaying = outbox.relay(deliver, options);
      await send(client!, outbox, 'a1', 'a2', 'b1', 'c1');
      await until(subject, 'the first message with key c', () => seen.length === 1);
      for (let parked = 0; parked < 2; parked = (await outbox.deadLetters()).length) await sleep(subject.env, 10);
      await send(client!, outbox, 'a3', 'b2', 'c2');
      await until(subject, 'the second message with key c', () => seen.length === 2);
      const parked = await outbox.deadLetters();
      expectEqual(
        parked.map((each) => [shown(each), each.why, each.holdsKey]).sort(),
        [
          ['a1', 'no', true],
          ['b1', 'no', true],
        ],
        'dead letters',
      );
      const pages = await Promise.all(parked.map(({ position }) => outbox.deadLetters({ after: position })));
      expectEqual(
        pages.map((page) => page.map(({ id }) => id)),
        [[parked[1]!.id], []],
        'the dead letters after each one',
      );
      refused.clear();
      expectEqual(
        [await outbox.redrive('a'), await outbox.drop('b'), await outbox.redrive('c')],
        [1, 1, 0],
        'results of retry() and drop()',
      );
      await until(subject, 'the remaining messages', () => seen.length === 6);
      controller.abort();
      await relaying;
      const of = (key: string): string[] => seen.filter((each) => each[0] === key);
      expectEqual([of('a'), of('b'), of('c')], [['a1', 'a2', 'a3'], ['b2'], ['c1', 'c2']], 'deliveries');
      expectEqual(await outbox.deadLetters(), [], 'dead letters after retry() and drop()');
    },
  ),
  outboxCase('messages blocked by a dead letter do not count towards the read limit', 1, async ({ outbox }, client) => {
    const store = client!.shared.backend.outboxes!;
    await send(client!, outbox, 'a1', 'a2', 'a3', 'b1');
    await client!.shared.lock(outbox.name).run(async (held) => {
      const [first] = await store.read(outbox.name, 0, 4, held, undefined);
      await store.park(outbox.name, first!.position, true, 'no', held);
      await send(client!, outbox, 'b2');
      const read = await store.read(outbox.name, 0, 2, held, undefined);
      expectEqual(
        read.map(({ key, body }) => key + body),
        ['b1', 'b2'],
        'messages returned by read()',
      );
    });
  }),
  outboxCase(
    'one relay is active at a time, and another takes over when it is unreachable or stops',
    3,
    async ({ subject, outbox, open }, sender, ...relays) => {
      const seen: { by: number; what: string }[] = [];
      const controllers = relays.map(() => new AbortController());
      const running = relays.map((client, by) =>
        open(client).relay((each) => void seen.push({ by, what: shown(each) }), {
          signal: controllers[by]!.signal,
          pollMs: 50,
          ttlMs: subject.ttlMs,
        }),
      );
      const next = async (what: string): Promise<number> => {
        await send(sender!, outbox, what);
        await until(subject, what, () => seen.some((each) => each.what === what));
        return seen.find((each) => each.what === what)!.by;
      };
      const first = await next('a1');
      expectEqual(await next('a2'), first, 'relay that delivers the second message');
      relays[first]!.link.set('hold');
      const second = await next('a3');
      expectThat(second !== first, 'another relay must take over');
      relays[first]!.link.set('pass');
      expectEqual(await next('a4'), second, 'active relay after the first one reconnects');
      controllers[second]!.abort();
      await running[second];
      expectEqual(await next('a5'), first, 'active relay after the second one stops');
      controllers[first]!.abort();
      await running[first];
      expectEqual([...new Set(seen.map(({ what }) => what))], ['a1', 'a2', 'a3', 'a4', 'a5'], 'delivery order');
    },
  ),
  ...(['before', 'after'] as const).map((when) =>
    outboxCase(
      `a former relay that removes a message ${when} it is dead-lettered does not block later ones`,
      1,
      async ({ subject, outbox }, client) => {
        const store = client!.shared.backend.outboxes!;
        for (const message of ['a1', 'a2']) await send(client!, outbox, message);
        const seen: string[] = [];
        let refused: number | undefined;
        const deliver = async (each: Delivery<number>): Promise<void> => {
          if (shown(each) !== 'a1') return void seen.push(shown(each));
          refused = each.position;
          if (when === 'before') await store.remove(outbox.name, [refused]);
          throw Object.assign(new Error('duplicate message'), { retryable: false });
        };
        const controller = new AbortController();
        const relaying = outbox.relay(deliver, { signal: controller.signal, pollMs: 50 });
        if (when === 'after') {
          for (let i = 0; i < 400 && (await outbox.deadLetters()).length === 0; i++) await sleep(subject.env, 50);
          await store.remove(outbox.name, [refused!]);
          expectEqual(await outbox.drop('a'), 1, 'number of dropped dead letters');
        }
        await send(client!, outbox, 'a3');
        await until(subject, 'the last message', () => seen.includes('a3'));
        controller.abort();
        await relaying;
        expectEqual(seen, ['a2', 'a3'], 'delivered messages');
      },
    ),
  ),
  {
    ...outboxCase(
      'a server crash loses no messages and preserves their order per key',
      2,
      async ({ subject, outbox, open }, first, second) => {
        if (subject.restart === undefined) return;
        const seen: string[] = [];
        const controller = new AbortController();
        const options = { signal: controller.signal, pollMs: 50, ttlMs: subject.ttlMs };
        const relaying = open(second!).relay((each) => void seen.push(shown(each)), options);
        const wanted = Array.from({ length: 20 }, (_, i) => `a${i}`);
        let restarting: Promise<void> | undefined;
        for (const message of wanted) {
          if (message === 'a7') restarting = subject.restart.now();
          // If the response is lost, the outcome of the commit is unknown, so the retry may store a duplicate.
          while (
            !(await send(first!, outbox, message).then(
              () => true,
              () => false,
            ))
          )
            await sleep(subject.env, 50);
        }
        await restarting;
        await until(subject, 'the last message', () => seen.includes(wanted.at(-1)!));
        controller.abort();
        await relaying;
        expectEqual([...new Set(seen)], wanted, 'order of first deliveries');
      },
    ),
    alone: true,
  },
];
