/** The results of the search box, which asks every section that has `find`. */
import type { Match, Matches, Searchable, Section, Shared } from '../section.ts';
import { failureOf, HttpError } from '../section.ts';
import type { Block, Params, Row, Table, Value } from '../views.ts';
import { matches, pageBy } from './paging.ts';
import { badge, link, notice, time } from './values.ts';

const TERM_MAX_BYTES = 512;
/** During an outage every request may wait for its timeout, so the search reports what it has after this time. */
const SEARCH_MS_MAX = 8000;
/** A search makes a few requests for each queue, workflow, stream or actor type, and covers this many of each. */
const PLACES_MAX = 100;
const PLACES_AT_A_TIME = 4;
/** The items that are read one by one, in each of them and in all of one kind. */
const SCANNED_MAX = { each: 500, all: 3000 };
/** The matches that are listed for each of them. A link leads to the others. */
export const MATCHES_MAX = 10;

/** What has become of the search in one section. */
interface Outcome extends Matches {
  readonly section: Searchable;
  readonly failure?: string;
}

export const searchSection = (sections: readonly Searchable[]): Section => ({
  id: 'search',
  title: 'Search',
  async view(shared, params) {
    const term = params['search']?.trim() ?? '';
    if (term === '') return { title: 'Search', blocks: [notice('Enter an id, a key or a tag.', 'neutral')] };
    if (Buffer.byteLength(term) > TERM_MAX_BYTES)
      throw new HttpError(400, `A search has at most ${TERM_MAX_BYTES} bytes.`);
    const outcomes = await searchAll(shared, sections, term);
    const failed = outcomes.filter(({ failure }) => failure !== undefined);
    const more = outcomes.flatMap(({ section: { id: section }, more = [] }) =>
      more.map(({ text, to }): Row => ({ id: section + text, cells: [link(text, { ...to, section })] })),
    );
    const blocks: Block[] = [matchesTable(outcomes, params)];
    if (failed.length > 0) {
      const titles = failed.map(({ section }) => section.title).join(', ');
      blocks.unshift(notice(`Not searched: ${titles} (${failed[0]!.failure}). Search again to retry.`, 'bad'));
    }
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
    return { title: `Search: ${term}`, blocks: [...blocks, coverageTable(outcomes)] };
  },
});

/** Asks one section at a time, because the pool is the application's. */
async function searchAll(shared: Shared, sections: readonly Searchable[], term: string): Promise<Outcome[]> {
  const { promise: expired, resolve: expire } = Promise.withResolvers<undefined>();
  const timer = setTimeout(() => expire(undefined), SEARCH_MS_MAX);
  let isLate = false;
  const outcomes: Outcome[] = [];
  for (const section of sections) {
    let failure = 'no response in time';
    const ask = async (): Promise<Matches | undefined> => {
      try {
        return (await section.find?.(shared, term)) ?? { matches: [] };
      } catch (error) {
        failure = failureOf(error);
        return undefined;
      }
    };
    const answer: { readonly found: Matches | undefined } | undefined = isLate
      ? undefined
      : await Promise.race([ask().then((found) => ({ found })), expired]);
    isLate = answer === undefined;
    outcomes.push({ section, ...(answer?.found ?? { matches: [], failure }) });
  }
  clearTimeout(timer);
  return outcomes;
}

const rowOf = (section: string, { type, name, to, within, state = null, at, detail = null }: Match): Row => ({
  id: JSON.stringify([section, name, to]),
  cells: [link(name, { ...to, section }), type, within ?? null, state, time(at), detail],
});

function matchesTable(outcomes: readonly Outcome[], params: Params): Table {
  const rows = outcomes.flatMap(({ section, matches }) => matches.map((match) => rowOf(section.id, match)));
  // A run may match by its id, its key and a tag.
  const { items, footer } = pageBy('page', [...new Map(rows.map((row) => [row.id, row])).values()], params);
  const hasFailed = outcomes.some(({ failure }) => failure !== undefined);
  return {
    kind: 'table',
    title: 'Matches',
    columns: ['Name', 'Type', 'In', 'State', 'Time', 'Details'],
    rows: items,
    empty: {
      title: hasFailed ? 'The search is incomplete' : 'No match in what was searched',
      hint: 'See below for what was not searched.',
    },
    ...footer,
  };
}

function coverageOf({ section: { searches = {} }, failure }: Outcome): Value {
  if (failure !== undefined) return badge(`Not searched: ${failure}`, 'bad');
  const { covered, omitted } = searches;
  return [covered && `${covered}.`, omitted && `Left out: ${omitted}.`].filter(Boolean).join(' ');
}

const coverageTable = (outcomes: readonly Outcome[]): Table => ({
  kind: 'table',
  title: 'What was searched',
  isSummary: true,
  columns: ['Page', 'Searched for'],
  rows: outcomes.map((outcome) => {
    const { id, title } = outcome.section;
    return { id: title, cells: [link(title, { section: id }), coverageOf(outcome)] };
  }),
  empty: { title: 'Nothing' },
});

/**
 * Searches each of the places, such as queues, and says so if there are too many.
 *
 * @param find `scanMax` is how many items it may read to compare what no index covers.
 */
export async function findInEach<Place>(
  places: readonly Place[],
  plural: string,
  find: (place: Place, scanMax: number) => Promise<Matches>,
): Promise<Matches> {
  const found: Matches[] = [];
  const searched = places.slice(0, PLACES_MAX);
  const scanMax = Math.min(SCANNED_MAX.each, Math.ceil(SCANNED_MAX.all / searched.length));
  for (let start = 0; start < searched.length; start += PLACES_AT_A_TIME)
    found.push(
      ...(await Promise.all(searched.slice(start, start + PLACES_AT_A_TIME).map((place) => find(place, scanMax)))),
    );
  const more = found.flatMap((each) => each.more ?? []);
  if (searched.length < places.length)
    more.push({ text: `Only the first ${PLACES_MAX} of ${places.length} ${plural} were searched`, to: {} });
  return { matches: found.flatMap(({ matches }) => matches), more };
}

/** Matches the names that contain the term, or one of whose texts does, ignoring case. */
export function findNames(
  names: readonly string[],
  term: string,
  type: string,
  to: (name: string) => Params,
  textsOf: (name: string) => readonly (string | undefined)[] = (name) => [name],
): Matches {
  const found = names.filter((name) => matches({ search: term }, textsOf(name)));
  return {
    matches: found.slice(0, MATCHES_MAX).map((name) => ({ type, name, to: to(name) })),
    more: found.length > MATCHES_MAX ? [{ text: `${type}: all ${found.length} names`, to: { search: term } }] : [],
  };
}

export const merged = (...all: readonly Matches[]): Matches => ({
  matches: all.flatMap(({ matches }) => matches),
  more: all.flatMap(({ more = [] }) => more),
});
