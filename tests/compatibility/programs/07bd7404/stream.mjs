/** Reads the stored events, and resumes their consumer groups. */
import { all, same, sameAsRecorded, until } from '../support/checks.mjs';
import { TEXT } from '../support/values.mjs';
import { VALUES } from './application.mjs';

export async function stream(shared, { stream: { events: stored, dead, groups } }) {
  const events = shared.stream('events');
  // A consumer would delete the dead letter, which is older than 14 days.
  sameAsRecorded('dead letters of a stream', await all(events.deadLetters('half').read()), dead);
  sameAsRecorded('events', await all(events.read()), stored);
  same(
    'their bodies',
    stored.slice(1).map(({ body }) => body),
    [...VALUES, ...VALUES],
  );
  sameAsRecorded('groups', await events.groups(), groups);

  await events.append(['a', 'b', TEXT].map((key) => ({ key, body: 'new' })));
  const added = await all(events.read({ after: stored.at(-1) }));
  same(
    'new events',
    added.map(({ key, position, partition }) => [key, position, partition]),
    ['a', 'b', TEXT].map((key, at) => [
      key,
      stored.length + 1 + at,
      stored.find((event) => event.key === key).partition,
    ]),
  );
  for (const key of ['a', 'b', TEXT])
    same(
      'the events of a key',
      (await all(events.read({ key }))).map(({ id }) => id),
      [...stored, ...added].filter((event) => event.key === key).map(({ id }) => id),
    );
  const seen = { half: [], stopped: [], fresh: [] };
  for (const group of Object.keys(seen))
    events.consume(group, (event) => void seen[group].push(event), { ttlMs: 6000, pollMs: 100 });
  await until('the other partitions', () => seen.half.length > VALUES.length && seen.fresh.length > stored.length);
  same(
    'a stopped partition',
    seen.stopped.filter(({ key }) => key === 'a'),
    [],
  );
  await events.redrive('stopped');
  await until('the groups', async () => (await events.groups()).every(({ lag }) => lag === 0));
  const byKey = (list) =>
    ['a', 'b', TEXT].map((key) => list.filter((event) => event.key === key).map(({ id, body }) => [id, body]));
  const isLeft = {
    half: ({ position }) => position > VALUES.length + 1,
    stopped: (event) => isLeft.half(event) || event.partition === stored[0].partition,
    fresh: () => true,
  };
  for (const group of Object.keys(seen))
    same(`what the group ${group} handled`, byKey(seen[group]), byKey([...stored, ...added].filter(isLeft[group])));
}
