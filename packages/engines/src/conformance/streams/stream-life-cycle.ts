/** Cases for the creation and deletion of event streams, and for controlling their groups. */
import { sleep } from '../../runtime/async/time.ts';
import { randomId } from '../../runtime/random-id.ts';
import { expectCode, expectEqual } from '../expect.ts';
import { type EngineCase, withClients } from '../subject.ts';
import { bodiesOf, entries, QUICK, streamCase } from './stream-world.ts';

function refuseSecond({ body }: { readonly body: string }): void {
  if (body[1] === '2') throw Object.assign(new Error('refused'), { retryable: false });
}

export const streamLifeCycleCases: readonly EngineCase[] = [
  streamCase('a seek that replays one partition and skips in another needs confirmation', async ({ stream }) => {
    await stream.append(entries('a2', 'a3', 'c1', 'c3', 'c4', 'c5'));
    const consumer = stream.consume('g', refuseSecond, QUICK);
    await expectCode(() => consumer.stopWhenCaughtUp(), 'refused', 'catching up with a stopped partition');
    expectEqual(await stream.seekPlan('g', 4), { position: 3, lag: 3, replayed: 3, skipped: 2 }, 'the plan');
    await expectCode(() => stream.seek('g', 4), 'refused', 'an unconfirmed seek');
    expectEqual((await stream.groups())[0]?.lag, 2, 'the lag after the refusal');
    await stream.seek('g', 4, { skipUnhandled: true });
    const { lag, startPosition } = (await stream.groups())[0]!;
    expectEqual([lag, startPosition], [3, 4], 'the group after the confirmed seek');
  }),

  streamCase('an event that is being retried is skipped by its position', async ({ stream, until }) => {
    await stream.append(['waits', 'runs', 'good'].map((body) => ({ key: 'a', body })));
    const calls: string[] = [];
    const attempt = Promise.withResolvers<void>();
    const handle = async ({ body }: { readonly body: string }): Promise<void> => {
      const isRetry = calls.includes(body);
      calls.push(body);
      if (isRetry) await attempt.promise;
      if (body !== 'good') throw Object.assign(new Error('no'), { retryAfterMs: body === 'waits' ? 3_600_000 : 1 });
    };
    await stream.seek('g', 'earliest');
    stream.consume('g', handle, QUICK);
    await until('the first failure', async () => (await stream.blocked('g')).length === 1);
    const skip = (position: number): Promise<number> => stream.skip('g', { position });
    expectEqual([await stream.skip('g'), await skip(2), await skip(1)], [0, 0, 1], 'skipping between attempts');
    await until('the retry of the second event', () => calls.length === 3);
    expectEqual([await skip(2), await skip(2)], [1, 0], 'skipping during an attempt');
    attempt.resolve();
    await until('the last event', () => calls.includes('good'));
    expectEqual(calls, ['waits', 'runs', 'runs', 'good'], 'the calls');
    expectEqual(await bodiesOf(stream.deadLetters('g').read()), ['waits', 'runs'], 'the dead letters');
  }),

  streamCase('reading and inspecting create nothing', async ({ stream, store, name }) => {
    const found = [
      await bodiesOf(stream.read()),
      await bodiesOf(stream.read({ key: 'a' })),
      (await stream.browse()).events,
    ];
    expectEqual(
      [found, await stream.removeGroup('g'), await stream.delete()],
      [[[], [], []], false, false],
      'the results',
    );
    await expectCode(() => stream.pause('g'), 'refused', 'pause()');
    expectEqual([await stream.status(), (await store.names()).includes(name)], [undefined, false], 'the stream');
  }),

  streamCase(
    'events are read although their producer has not created the stream',
    async ({ client, store, name, subject }) => {
      const events = [{ id: 'x', key: 'a', hash: 5, body: '"a1"', headers: '' }];
      await store.append(name, { id: randomId(subject.env), mayRepeat: false, partitions: 3, events });
      const stream = client.shared.stream<string>(name);
      expectEqual([await bodiesOf(stream.read()), (await stream.status())?.partitions], [['a1'], 3], 'the stream');
    },
  ),

  streamCase('delete() removes events, versions, ids, groups and dead letters', async ({ client, name, store }) => {
    const stream = client.shared.stream<string>(name, { versioned: true, partitions: 2 });
    const first = [{ id: 'one', key: 'a', body: 'a1'.padEnd(5000) }];
    await stream.append([...first, ...entries('a2', 'b1')]);
    await stream.consume('g', refuseSecond, { ...QUICK, whenPoisoned: 'skip' }).stopWhenCaughtUp();
    expectEqual(await bodiesOf(stream.deadLetters('g').read()), ['a2'], 'the dead letters');
    expectEqual(await stream.delete(), true, 'the result');
    expectEqual([await stream.status(), await stream.deadLetters('g').status()], [undefined, undefined], 'the streams');
    expectEqual((await store.load(name, [{ set: 'cursors/g' }, { set: 'header' }])).records, [], 'the records');
    expectEqual(
      (await store.names()).filter((each) => each.startsWith(name)),
      [],
      'the names',
    );
    const again = client.shared.stream<string>(name, { versioned: true, partitions: 3 });
    await again.append(first, { expectedVersion: 0 });
    const { events } = await again.browse();
    expectEqual(
      events.map(({ position, version }) => [position, version]),
      [[1, 1]],
      'the new stream',
    );
  }),

  streamCase(
    'a producer gives versions to the events of a stream that has been replaced by a versioned one',
    async ({ client, name, subject }) => {
      const old = client.shared.stream<string>(name);
      for (const isWithin of client.transaction === undefined ? [false] : [false, true])
        await withClients(subject, 1, async ({ shared }) => {
          await old.delete();
          for (const body of ['a plain', 'b plain', 'c plain', 'd plain']) {
            await old.append(entries(body));
            await old.status();
          }
          await shared.stream(name).delete();
          const accounts = shared.stream<string>(name, { versioned: true });
          await accounts.append(entries('a1'));
          await (isWithin ? client.transaction!((tx) => old.append(entries('a2'), { tx })) : old.append(entries('a2')));
          await accounts.append(entries('a3'), { expectedVersion: 2 });
          const { events } = await accounts.browse();
          expectEqual(
            events.map(({ body, version }) => `${body}:${version}`),
            ['a1:1', 'a2:2', 'a3:3'],
            'the versions',
          );
        });
    },
  ),

  streamCase('a listing has the status of each stream', async ({ client: { shared }, name }) => {
    const streams = [1, 2, 3].map((partitions) => shared.stream<string>(`${name} ${partitions}`, { partitions }));
    for (const [index, stream] of streams.entries()) {
      await stream.append(entries('a1', 'b1', 'c1', 'd1').slice(index));
      for (let group = 1; group <= index; group++) await stream.seek(`g${group}`, group);
    }
    await streams[0]!.append(entries('a2'));
    const listed = (await shared.streams()).filter((status) => status.name.startsWith(name));
    expectEqual(
      listed.map(({ partitions, events, groups }) => [
        partitions,
        events,
        ...groups.map(({ position, lag }) => `${position} ${lag}`),
      ]),
      [
        [1, 5],
        [2, 3, '0 3'],
        [3, 2, '0 2', '1 1'],
      ],
      'the streams',
    );
  }),

  streamCase('a paused group handles nothing until it is resumed', async ({ stream, subject }) => {
    const seen: string[] = [];
    await stream.seek('g', 'earliest');
    await stream.pause('g');
    await stream.append(entries('a1'));
    const caughtUp = stream.consume('g', ({ body }) => seen.push(body), QUICK).stopWhenCaughtUp();
    // If a check fails first, closing the client rejects it.
    caughtUp.catch(() => {});
    await sleep(subject.env, 150);
    expectEqual([seen, (await stream.groups())[0]?.paused], [[], true], 'the paused group');
    await stream.resume('g');
    await caughtUp;
    expectEqual(
      [seen, (await stream.groups()).map(({ paused, lag }) => [paused, lag])],
      [['a1'], [[false, 0]]],
      'afterwards',
    );
  }),

  streamCase('a blocked event is shown, and skipped only while it blocks', async ({ stream }) => {
    await stream.append(entries('a1', 'a2', 'a3'));
    await expectCode(() => stream.consume('g', refuseSecond, QUICK).stopWhenCaughtUp(), 'refused', 'catching up');
    const blocked = (await stream.blocked('g')).map(({ state, error, event }) => [
      state,
      error,
      event?.position,
      event?.body,
    ]);
    expectEqual(blocked, [['stopped', 'refused', 2, 'a2']], 'the blocked partitions');
    const skip = (position: number) => stream.skip('g', { position });
    expectEqual([await skip(3), await skip(2), await skip(2)], [0, 1, 0], 'the skipped partitions');
    const { events } = await stream.deadLetters('g').browse();
    expectEqual(
      events.map(({ failure }) => failure?.position),
      [2],
      'the dead letters',
    );
    expectEqual(await stream.seek('g', 2), { position: 1, lag: 2 }, 'the result of a seek');
    await stream.removeGroup('g');
    expectEqual(await stream.deadLetters('g').status(), undefined, 'the dead letters of a removed group');
  }),
];
