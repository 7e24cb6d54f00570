/** The results of the search box, which asks every section that has `find`. */
import type { Match, Matches, Section } from '../section.ts';
import { HttpError } from '../section.ts';
import type { Block, Params, Row, Table } from '../views.ts';
import { pageBy } from './paging.ts';
import { link, notice, time } from './values.ts';

const TERM_MAX_BYTES = 512;
/** A search makes a few requests for each queue, workflow, stream or actor type, and covers this many of each. */
const PLACES_MAX = 100;
const PLACES_AT_A_TIME = 4;
/** The matches that are listed for each of them. A link leads to the others. */
export const MATCHES_MAX = 10;

export const searchSection = (sections: readonly Section[]): Section => ({
  id: 'search',
  title: 'Search',
  async view(shared, params) {
    const term = params['search']?.trim() ?? '';
    if (term === '') return { title: 'Search', blocks: [notice('Enter an id, a key or a tag.', 'neutral')] };
    if (Buffer.byteLength(term) > TERM_MAX_BYTES)
      throw new HttpError(400, `A search has at most ${TERM_MAX_BYTES} bytes.`);
    const rows: Row[] = [];
    const more: Row[] = [];
    const failed: string[] = [];
    // One section at a time, because the pool is the application's.
    for (const { id: section, title, find } of sections) {
      const found = await find?.(shared, term).catch(() => void failed.push(title));
      rows.push(...(found?.matches ?? []).map((match) => rowOf(section, match)));
      for (const { text, to } of found?.more ?? [])
        more.push({ id: section + text, cells: [link(text, { ...to, section })] });
    }
    const blocks: Block[] = [matchesTable(rows, params)];
    if (failed.length > 0)
      blocks.unshift(notice(`Not searched, because a request failed: ${failed.join(', ')}.`, 'warning'));
    if (more.length > 0) {
      const { items, footer } = pageBy('more', more, params);
      blocks.push({
        kind: 'table',
        title: 'Search further',
        columns: ['Where'],
        rows: items,
        empty: { title: '' },
        ...footer,
      });
    }
    return { title: `Search: ${term}`, blocks };
  },
});

const rowOf = (section: string, { type, name, to, within, state = null, at, detail = null }: Match): Row => ({
  id: JSON.stringify([section, to]),
  cells: [link(name, { ...to, section }), type, within ?? null, state, time(at), detail],
});

function matchesTable(rows: readonly Row[], params: Params): Table {
  // A run may match by its id, its key and a tag.
  const { items, footer } = pageBy('page', [...new Map(rows.map((row) => [row.id, row])).values()], params);
  return {
    kind: 'table',
    title: 'Matches',
    columns: ['Name', 'Type', 'In', 'State', 'Time', 'Details'],
    rows: items,
    empty: {
      title: 'Nothing has this id, key or tag',
      hint: 'To search payloads and errors, open a queue or an outbox.',
    },
    ...footer,
  };
}

/** Searches each of the places, such as queues, and says so if there are too many. */
export async function findInEach<Place>(
  places: readonly Place[],
  plural: string,
  find: (place: Place) => Promise<Matches>,
): Promise<Matches> {
  const found: Matches[] = [];
  const searched = places.slice(0, PLACES_MAX);
  for (let start = 0; start < searched.length; start += PLACES_AT_A_TIME)
    found.push(...(await Promise.all(searched.slice(start, start + PLACES_AT_A_TIME).map(find))));
  const more = found.flatMap((each) => each.more ?? []);
  if (searched.length < places.length)
    more.push({ text: `Only the first ${PLACES_MAX} of ${places.length} ${plural} were searched`, to: {} });
  return { matches: found.flatMap(({ matches }) => matches), more };
}

/** Matches the names that contain the term, ignoring case. */
export function findNames(names: readonly string[], term: string, type: string, to: (name: string) => Params): Matches {
  const found = names.filter((name) => name.toLowerCase().includes(term.toLowerCase()));
  return {
    matches: found.slice(0, MATCHES_MAX).map((name) => ({ type, name, to: to(name) })),
    more: found.length > MATCHES_MAX ? [{ text: `${type}: all ${found.length} names`, to: { search: term } }] : [],
  };
}

export const merged = (...all: readonly Matches[]): Matches => ({
  matches: all.flatMap(({ matches }) => matches),
  more: all.flatMap(({ more = [] }) => more),
});
