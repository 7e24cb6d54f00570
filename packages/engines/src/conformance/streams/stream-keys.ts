/** Cases for the keys of event streams: reading one, its versions, and the ids that producers choose. */
import type { StreamEvent } from '../../features/stream/events.ts';
import { sleep } from '../../runtime/async/time.ts';
import type { EngineError } from '../../runtime/errors/engine-error.ts';
import { expectCode, expectEqual } from '../expect.ts';
import { type EngineCase, hasOneWriter, withClients } from '../subject.ts';
import { bodiesOf, entries, type StreamWorld, streamCase } from './stream-world.ts';

const versioned = ({ shared }: StreamWorld['client'], name: string) => shared.stream<string>(name, { versioned: true });

async function versionsOf(events: AsyncIterable<StreamEvent<string>>): Promise<string> {
  const found: string[] = [];
  for await (const { body, version } of events) found.push(`${body}:${version}`);
  return found.join(' ');
}

const outcomeOf = (append: Promise<void>): Promise<string> =>
  append.then(
    () => 'stored',
    ({ reason, code }: EngineError) => reason ?? code,
  );

export const streamKeyCases: readonly EngineCase[] = [
  streamCase('the events of one key are read, followed and browsed', async ({ stream }) => {
    const odd = "a} %/ü'";
    await stream.append([...entries('a1', 'b1', 'a2'), { key: odd, body: 'odd' }, ...entries('a3', 'b2')]);
    expectEqual(await versionsOf(stream.read({ key: 'a' })), 'a1:0 a2:0 a3:0', 'a key');
    expectEqual(
      [await bodiesOf(stream.read({ key: odd })), await bodiesOf(stream.read({ key: 'c' }))],
      [['odd'], []],
      'other keys',
    );
    const follower = stream.read({ key: 'a', after: 3, follow: true });
    const next = async () => ((await follower.next()).value as StreamEvent<string>).body;
    expectEqual(
      [await next(), (await Promise.all([next(), stream.append(entries('b3', 'a4'))]))[0]],
      ['a3', 'a4'],
      'the follower',
    );
    await follower.return();
    const page = async (options: Parameters<typeof stream.browse>[0]): Promise<string> => {
      const { events, next: from } = await stream.browse({ limit: 2, ...options });
      return `${events.map(({ body }) => body)} ${from}`;
    };
    const pages = [
      {},
      { reverse: true },
      { key: 'a', reverse: true },
      { key: 'a', from: 3, reverse: true },
      { from: 7 },
    ];
    expectEqual(
      await Promise.all(pages.map(page)),
      ['a1,b1 3', 'a4,b3 6', 'a4,a3 3', 'a2,a1 undefined', 'b3,a4 undefined'],
      'the pages',
    );
    expectEqual(
      [await page({ from: new Date(0) }), await page({ from: new Date(0), reverse: true })],
      ['a1,b1 3', ' undefined'],
      'by time',
    );
  }),

  streamCase(
    'a versioned stream counts the events of each key, and refuses a stale version',
    async ({ client, name }) => {
      const stream = versioned(client, name);
      const append = (expectedVersion: number, ...bodies: string[]) =>
        outcomeOf(stream.append(entries(...bodies), { expectedVersion }));
      expectEqual(
        [await append(1, 'a0'), await append(0, 'a1', 'a2'), await append(0, 'a0')],
        ['version-conflict', 'stored', 'version-conflict'],
        'the first appends',
      );
      await client.shared.stream<string>(name).append(entries('b1', 'a3', 'b2'));
      const rivals = await Promise.all([1, 2, 3].map(() => append(3, 'a4')));
      expectEqual(rivals, ['stored', 'version-conflict', 'version-conflict'], 'concurrent appends');
      expectEqual(await versionsOf(stream.read()), 'a1:1 a2:2 b1:1 a3:3 b2:2 a4:4', 'the versions');
      await expectCode(
        () => client.shared.stream(name, { keepMs: 60_000 }).append(entries('a5')),
        'mismatch',
        'retention',
      );
      await client.shared.stream(`${name} plain`).append(entries('a1'));
      await expectCode(() => versioned(client, `${name} plain`).append(entries('a2')), 'mismatch', 'a plain stream');
    },
  ),

  streamCase('of several processes that expect one version, one succeeds', ({ subject, name, client }) =>
    withClients(subject, 3, async (...clients) => {
      for (const expectedVersion of [0, 1, 2]) {
        const appends = clients.map((each) =>
          outcomeOf(versioned(each, name).append(entries('a'), { expectedVersion })),
        );
        expectEqual(
          (await Promise.all(appends)).toSorted(),
          ['stored', 'version-conflict', 'version-conflict'],
          'the outcomes',
        );
      }
      await Promise.all(clients.map((each) => versioned(each, name).append(entries('a'))));
      expectEqual(
        await versionsOf(versioned(client, name).read({ key: 'a' })),
        'a:1 a:2 a:3 a:4 a:5 a:6',
        'the versions',
      );
    }),
  ),

  streamCase('a lost response is not mistaken for a conflict', async ({ client, name, until }) => {
    const stream = versioned(client, name);
    await stream.append(entries('a1'));
    await until('the stream', async () => (await stream.status())?.position === 1);
    client.link.set('swallow');
    await stream.append(entries('a2'), { expectedVersion: 1 });
    expectEqual(await versionsOf(stream.read()), 'a1:1 a2:2', 'the events');
  }),

  streamCase('an event whose id is kept is not appended again', async ({ stream, client, name, store }) => {
    const withIds = (...bodies: string[]) =>
      entries(...bodies).map((entry) => ({ ...entry, id: `id/${entry.body}`.padEnd(128, '}') }));
    await Promise.all([stream.append(withIds('a1', 'a1', 'b1')), stream.append(withIds('b1'))]);
    await stream.append([...withIds('a1', 'a2'), ...entries('c1')]);
    expectEqual(await bodiesOf(stream.read()), ['a1', 'b1', 'a2', 'c1'], 'the events');
    await store.trim(name, 1, 0);
    await stream.append(withIds('a1', 'b1'));
    expectEqual(await bodiesOf(stream.read({ after: 4 })), ['a1'], 'the events after trimming');

    const accounts = versioned(client, `${name} versioned`);
    const append = (expectedVersion: number, ...bodies: string[]) =>
      outcomeOf(accounts.append(withIds(...bodies), { expectedVersion }));
    const outcomes = [await append(0, 'a1'), await append(0, 'a1'), await append(0, 'a2'), await append(1, 'a1', 'a2')];
    expectEqual(outcomes, ['stored', 'stored', 'version-conflict', 'stored'], 'repeats with a version');
    expectEqual(await versionsOf(accounts.read()), 'a1:1 a2:2', 'the versions');
  }),

  streamCase(
    'a transaction delays only the producers of its key, and survives a conflict',
    async ({ client, name, subject }) => {
      if (client.transaction === undefined || hasOneWriter(client)) return;
      const stream = versioned(client, name);
      let rival: Promise<string> | undefined;
      await withClients(subject, 1, (other) =>
        other.transaction!(async (tx) => {
          const own = versioned(other, name);
          await own.append(entries('a1'), { expectedVersion: 0, tx });
          rival = outcomeOf(stream.append(entries('a rival'), { expectedVersion: 0 }));
          await sleep(subject.env, 50);
          await stream.append(entries('b1'), { expectedVersion: 0 });
          expectEqual(
            await outcomeOf(own.append(entries('a stale'), { expectedVersion: 0, tx })),
            'version-conflict',
            'a stale append',
          );
          await own.append(entries('a2'), { expectedVersion: 1, tx });
        }),
      );
      expectEqual(await versionsOf(stream.read({ key: 'a' })), 'a1:1 a2:2', 'the events after the commit');
      expectEqual(await rival, 'version-conflict', 'the append that has waited');
    },
  ),
];
