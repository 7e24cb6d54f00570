import { HttpError } from '../section.ts';
import type { Params, Table } from '../views.ts';

export const PAGE_ROWS = 25;

type Texts = readonly (string | undefined)[];

/** Whether one of the texts contains the parameter `search`, ignoring case. True if there is no search. */
export function matches({ search }: Params, texts: Texts): boolean {
  const term = search?.toLowerCase();
  return term === undefined || texts.some((text) => text?.toLowerCase().includes(term));
}

export type Footer = Pick<Table, 'note' | 'pageParam' | 'next' | 'previous' | 'isPartial'>;

export interface Page<T> {
  readonly items: readonly T[];
  readonly footer: Footer;
}

/** Applies the parameters `search` and `page` to a list that is in memory. */
export const pageOf = <T>(all: readonly T[], params: Params, textsOf: (item: T) => Texts): Page<T> =>
  pageBy(
    'page',
    all.filter((item) => matches(params, textsOf(item))),
    params,
  );

/** Pages a list that is in memory. Each table of a view needs a `pageParam` of its own. */
export function pageBy<T>(pageParam: string, all: readonly T[], params: Params, rows: number = PAGE_ROWS): Page<T> {
  const pages = Math.max(1, Math.ceil(all.length / rows));
  // The list may have shrunk since the link to this page was made.
  const shown = Math.min(pageNumber(params, pageParam), pages);
  const start = (shown - 1) * rows;
  const items = all.slice(start, start + rows);
  if (pages === 1) return { items, footer: {} };
  const note = `${start + 1} to ${start + items.length} of ${all.length.toLocaleString('en')}`;
  return { items, footer: { note, ...numberedFooter(shown, shown < pages, pageParam) } };
}

export function pageNumber(params: Params, pageParam: string = 'page'): number {
  const page = params[pageParam] ?? '1';
  if (!/^[1-9]\d{0,8}$/.test(page)) throw new HttpError(400, `The page must be a positive integer, not ${page}.`);
  return Number(page);
}

export const numberedFooter = (page: number, hasMore: boolean, pageParam: string = 'page'): Footer => ({
  pageParam,
  next: hasMore ? String(page + 1) : undefined,
  previous: page > 1 ? String(page - 1) : undefined,
});

/** No index covers payloads and errors, so a search reads for this long, and then the page continues it. */
export const SEARCH_MS_MAX = 350;

/** The footer of a list whose rows are the matches among the `searched` items of one request. */
export const searchFooter = (searched: string, next: string | undefined): Footer => ({
  ...cursorFooter(next),
  isPartial: next !== undefined,
  note: `Searched ${searched}.${next === undefined ? '' : ' The next page continues the search.'}`,
});

/** The footer of a list that the backend pages with a cursor, which is in the parameter `page`. */
export const cursorFooter = (next: string | undefined): Footer => ({ pageParam: 'page', next });
