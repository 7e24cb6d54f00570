/** Messages that are written in transactions, and what becomes of them. */
import type { Delivery, Outbox } from '../outbox/outbox.ts';
import type { OutboxEngine } from '../outbox/outbox-store.ts';
import { pause } from '../world.ts';
import { expectCode, expectEqual, expectThat } from './expect.ts';
import { type EngineCase, type EngineClient, type EngineSubject, withClients } from './subject.ts';

type Sent = Outbox<unknown, number>;
let count = 0;

/** A case on engines that keep messages; others must refuse. `outbox`: one of its own, as its first client sees it. */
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
      if ((first!.shared.backend as OutboxEngine<unknown>).outboxes === undefined)
        return expectCode(async () => first!.shared.outbox('x'), 'unsupported', 'an outbox');
      count += 1;
      const open = ({ shared }: EngineClient): Sent => shared.outbox<number>(`${name} ${count}`);
      await run({ subject, outbox: open(first!), open }, ...opened);
    }),
});

/** In a transaction of their own, where there are any. */
async function send(client: EngineClient, outbox: Sent, ...messages: string[]): Promise<void> {
  const written = messages.map((text) => ({ key: text[0]!, body: Number(text.slice(1)) }));
  const sent = async (tx: unknown): Promise<void> => outbox.send(tx, ...written);
  await (client.transaction?.(sent) ?? sent(undefined));
}

const shown = ({ key, body }: Pick<Delivery<number>, 'key' | 'body'>): string => `${key}${body}`;

async function until({ env, ttlMs }: EngineSubject, what: string, condition: () => boolean): Promise<void> {
  for (let waitedMs = 0; !condition(); waitedMs += 10) {
    expectThat(waitedMs < 20 * ttlMs, `${what} in time`);
    await pause(env, 10);
  }
}

const refusal = (retryable: boolean): Error => Object.assign(new Error('no'), { retryable });

export const outboxCases: readonly EngineCase[] = [
  outboxCase('a body is all that JSON can hold', 1, async ({ subject, outbox }, first) => {
    const bodies = [{ text: 'a\0b', odd: '😀"\\u0000\ud800' }, '\0', '', null, [], { '': 1 }] as unknown as number[];
    const messages = bodies.map((body) => ({ key: 'a', body }));
    const sent = async (tx: unknown): Promise<void> => outbox.send(tx, ...messages);
    await (first!.transaction?.(sent) ?? sent(undefined));
    const seen: unknown[] = [];
    const controller = new AbortController();
    const { signal } = controller;
    const relaying = outbox.relay(({ body }) => void seen.push(body), { signal, pollMs: 50 });
    await until(subject, 'all of them', () => seen.length === bodies.length);
    controller.abort();
    await relaying;
    expectEqual(seen, bodies, 'the bodies');
  }),
  outboxCase('many keys that have failed catch up, each in its order', 1, async ({ subject, outbox }, first) => {
    const keys = ['"', "'", '\\', '?', 'é', 'É', ...'abcdefghijklmnopqrstuvwxyz'];
    const numbers = [0, 1, 2, 3];
    await send(first!, outbox, ...numbers.flatMap((number) => keys.map((key) => `${key}${number}`)));
    const seen: Delivery<number>[] = [];
    const deliver = (each: Delivery<number>): void => {
      if (each.body % 2 === 0 && each.attempt === 1) throw refusal(true);
      seen.push(each);
    };
    const controller = new AbortController();
    const relaying = outbox.relay(deliver, { signal: controller.signal, pollMs: 50, delayMs: () => 20 });
    const of = (key: string): number[] => [...new Set(seen.filter((each) => each.key === key).map(({ body }) => body))];
    await until(subject, 'all of them', () => keys.every((key) => of(key).length === numbers.length));
    controller.abort();
    await relaying;
    for (const key of keys) expectEqual(of(key), numbers, `the messages of ${key}`);
  }),
  outboxCase(
    'messages are delivered when their transaction has committed, those of a key in order, and are gone then',
    2,
    async ({ subject, outbox, open }, first, second) => {
      const seen: Delivery<number>[] = [];
      const controller = new AbortController();
      const relaying = open(second!).relay((each) => void seen.push(each), { signal: controller.signal, pollMs: 50 });
      for (let i = 0; i < 10; i++) await send(first!, outbox, `a${i}`, `b${i}`);
      await until(subject, 'twenty deliveries', () => seen.length >= 20);
      const numbers = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9];
      for (const key of ['a', 'b']) {
        const own = seen.filter((each) => each.key === key);
        expectEqual(
          own.map(({ body }) => body),
          numbers,
          `the messages of ${key}`,
        );
        expectThat(
          own.every(({ position }, i) => position > (own[i - 1]?.position ?? 0)),
          'positions grow',
        );
      }
      expectEqual(new Set(seen.map(({ id }) => id)).size, 20, 'different ids');
      controller.abort();
      await relaying;
      const rest = new AbortController();
      const again = outbox.relay(() => expectThat(false, 'nothing is delivered twice'), { signal: rest.signal });
      await pause(subject.env, 200);
      rest.abort();
      await again;
      expectEqual(await outbox.deadLetters(), [], 'what was not taken');
    },
  ),
  outboxCase(
    'a transaction that commits late is not passed by, and one that rolls back sends nothing',
    2,
    async ({ subject, outbox, open }, first, second) => {
      if (first!.transaction === undefined) return;
      const seen: string[] = [];
      const controller = new AbortController();
      const relaying = open(second!).relay((each) => void seen.push(shown(each)), {
        signal: controller.signal,
        pollMs: 50,
      });
      await first!.transaction(async (tx) => {
        await outbox.send(tx, { key: 'a', body: 1 });
        await send(first!, outbox, 'b2');
        await until(subject, 'the later one', () => seen.length === 1);
      });
      const undone = first!.transaction(async (tx) => {
        await outbox.send(tx, { key: 'c', body: 3 });
        throw refusal(false);
      });
      await undone.catch(() => {});
      await send(first!, outbox, 'd4');
      await until(subject, 'the others', () => seen.length === 3);
      controller.abort();
      await relaying;
      expectEqual(seen.toSorted(), ['a1', 'b2', 'd4'], 'deliveries');
      expectEqual(seen[0], 'b2', 'the first');
    },
  ),
  outboxCase(
    'what nobody takes is set aside with its key until somebody decides, and others go on',
    1,
    async ({ subject, outbox }, client) => {
      const seen: string[] = [];
      const refused = new Set(['a1', 'b1']);
      const controller = new AbortController();
      const deliver = (each: Delivery<number>): void => {
        if (refused.has(shown(each))) throw refusal(each.key === 'b');
        seen.push(shown(each));
      };
      const options = { signal: controller.signal, pollMs: 50, attemptsMax: 2, delayMs: () => 1 };
      const relaying = outbox.relay(deliver, options);
      await send(client!, outbox, 'a1', 'a2', 'b1', 'c1');
      await until(subject, 'the third key', () => seen.length === 1);
      for (let parked = 0; parked < 2; parked = (await outbox.deadLetters()).length) await pause(subject.env, 10);
      await send(client!, outbox, 'a3', 'b2', 'c2');
      await until(subject, 'the third key again', () => seen.length === 2);
      const parked = await outbox.deadLetters();
      expectEqual(
        parked.map((each) => [shown(each), each.why, each.holdsKey]).sort(),
        [
          ['a1', 'no', true],
          ['b1', 'no', true],
        ],
        'what was not taken',
      );
      refused.clear();
      expectEqual([await outbox.retry('a'), await outbox.drop('b'), await outbox.retry('c')], [1, 1, 0], 'decisions');
      await until(subject, 'the rest', () => seen.length === 6);
      controller.abort();
      await relaying;
      const of = (key: string): string[] => seen.filter((each) => each[0] === key);
      expectEqual([of('a'), of('b'), of('c')], [['a1', 'a2', 'a3'], ['b2'], ['c1', 'c2']], 'deliveries');
      expectEqual(await outbox.deadLetters(), [], 'what is left');
    },
  ),
  outboxCase(
    'however many messages wait behind a parked one, those of other keys are read',
    1,
    async ({ outbox }, client) => {
      const store = (client!.shared.backend as OutboxEngine<unknown>).outboxes!;
      await send(client!, outbox, 'a1', 'a2', 'a3', 'b1');
      await client!.shared.lock(outbox.name).run(async (held) => {
        const [first] = await store.read(outbox.name, 0, 4, held, undefined);
        await store.park(outbox.name, first!.position, true, 'no', held);
        await send(client!, outbox, 'b2');
        const read = await store.read(outbox.name, 0, 2, held, undefined);
        expectEqual(
          read.map(({ key, body }) => key + body),
          ['b1', 'b2'],
          'what the next relay begins with',
        );
      });
    },
  ),
  outboxCase(
    'one relay at a time delivers, and another goes on when it is cut off or has ended',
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
      expectEqual(await next('a2'), first, 'who delivers the second message');
      relays[first]!.link.set('hold');
      const second = await next('a3');
      expectThat(second !== first, 'another one goes on');
      relays[first]!.link.set('pass');
      expectEqual(await next('a4'), second, 'who delivers afterwards');
      controllers[second]!.abort();
      await running[second];
      expectEqual(await next('a5'), first, 'who delivers when that has ended');
      controllers[first]!.abort();
      await running[first];
      expectEqual([...new Set(seen.map(({ what }) => what))], ['a1', 'a2', 'a3', 'a4', 'a5'], 'the order');
    },
  ),
  ...(['before', 'after'] as const).map((when) =>
    outboxCase(
      `a former relay that removes a message ${when} it is set aside strands none behind it`,
      1,
      async ({ subject, outbox }, client) => {
        const store = (client!.shared.backend as OutboxEngine<unknown>).outboxes!;
        for (const message of ['a1', 'a2']) await send(client!, outbox, message);
        const seen: string[] = [];
        let refused: number | undefined;
        const deliver = async (each: Delivery<number>): Promise<void> => {
          if (shown(each) !== 'a1') return void seen.push(shown(each));
          refused = each.position;
          if (when === 'before') await store.remove(outbox.name, [refused]);
          throw Object.assign(new Error('has come already'), { retryable: false });
        };
        const controller = new AbortController();
        const relaying = outbox.relay(deliver, { signal: controller.signal, pollMs: 50 });
        if (when === 'after') {
          for (let i = 0; i < 400 && (await outbox.deadLetters()).length === 0; i++) await pause(subject.env, 50);
          await store.remove(outbox.name, [refused!]);
          expectEqual(await outbox.drop('a'), 1, 'what was set aside');
        }
        await send(client!, outbox, 'a3');
        await until(subject, 'the last message', () => seen.includes('a3'));
        controller.abort();
        await relaying;
        expectEqual(seen, ['a2', 'a3'], 'what was delivered');
      },
    ),
  ),
  {
    ...outboxCase(
      'no message is lost when the server is killed, and those of a key keep their order',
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
          // Whether it has committed is not known when the answer is lost: then it is there twice.
          while (
            !(await send(first!, outbox, message).then(
              () => true,
              () => false,
            ))
          )
            await pause(subject.env, 50);
        }
        await restarting;
        await until(subject, 'the last message', () => seen.includes(wanted.at(-1)!));
        controller.abort();
        await relaying;
        expectEqual([...new Set(seen)], wanted, 'the order of the first deliveries');
      },
    ),
    alone: true,
  },
];
