/** The part of the search box that covers streams. */
import type { StreamEvent } from '@quorate/engines';
import type { Match, Matches, Section, Shared } from '../../section.ts';
import { findInEach, findNames, MATCHES_MAX, merged } from '../search.ts';
import { jsonExcerpt } from '../values.ts';

export const STREAM_SEARCHES: NonNullable<Section['searches']> = {
  covered: 'The whole key or id of an event, or part of the name of a stream or a group',
  omitted: 'bodies, and the dead letters of groups',
};

export async function findInStreams(shared: Shared, names: readonly string[], term: string): Promise<Matches> {
  const statuses = await shared.admin.streamStatuses(names);
  const groups = names.map((stream, index): Matches => {
    const all = (statuses[index]?.groups ?? []).map(({ name }) => name);
    const { matches, more = [] } = findNames(all, term, 'Group', (group) => ({ stream, group }));
    return {
      matches: matches.map((match) => ({ ...match, within: stream })),
      more: more.map(() => ({ text: `All groups of ${stream}`, to: { stream } })),
    };
  });
  return merged(
    await findInEach(names, 'streams', (name, scanMax) => findEvents(shared, name, term, scanMax)),
    findNames(names, term, 'Stream', (stream) => ({ stream })),
    ...groups,
  );
}

/** No index has the ids of events, so only those of the latest `scanMax` are compared. */
async function findEvents(shared: Shared, stream: string, term: string, scanMax: number): Promise<Matches> {
  const matchOf = ({ position, time, body }: StreamEvent): Match => ({
    type: 'Event',
    name: `Position ${position}`,
    to: { stream, event: String(position) },
    within: stream,
    at: time,
    detail: jsonExcerpt(body),
  });
  const ofKey = await shared.stream(stream).browse({ key: term, reverse: true, limit: MATCHES_MAX });
  const latest = await shared.stream(stream).browse({ reverse: true, limit: scanMax });
  const withId = latest.events.filter(({ id }) => id === term).slice(0, MATCHES_MAX);
  const more: NonNullable<Matches['more']>[number][] = [];
  if (ofKey.next !== undefined) more.push({ text: `All events of ${stream} with this key`, to: { stream, key: term } });
  if (latest.next !== undefined && withId.length === 0) {
    const text = `Only the latest ${latest.events.length} events of ${stream} were searched by id`;
    more.push({ text, to: { stream, page: String(latest.next) } });
  }
  return { matches: [...withId, ...ofKey.events].map(matchOf), more };
}
