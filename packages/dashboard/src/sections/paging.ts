import { HttpError } from '../section.ts';
import type { Params, Table } from '../views.ts';

export const PAGE_ROWS = 25;

type Texts = readonly (string | undefined)[];

/** Whether one of the texts contains the parameter `search`, ignoring case. True if there is no search. */
export function matches({ search }: Params, texts: Texts): boolean {
  const term = search?.toLowerCase();
  return term === undefined || texts.some((text) => text?.toLowerCase().includes(term));
}

/** Applies the parameters `search` and `page` to a list that is in memory. */
export function pageOf<T>(
  all: readonly T[],
  params: Params,
  textsOf: (item: T) => Texts,
): { readonly items: readonly T[]; readonly footer: Pick<Table, 'note' | 'next'> } {
  const { page = '1' } = params;
  if (!/^[1-9]\d{0,8}$/.test(page)) throw new HttpError(400, `The page must be a positive integer, not ${page}.`);
  const found = all.filter((item) => matches(params, textsOf(item)));
  const pages = Math.max(1, Math.ceil(found.length / PAGE_ROWS));
  // The list may have shrunk since the link to this page was made.
  const shown = Math.min(Number(page), pages);
  const start = (shown - 1) * PAGE_ROWS;
  const items = found.slice(start, start + PAGE_ROWS);
  const note = `${start + 1} to ${start + items.length} of ${found.length.toLocaleString('en')}`;
  return { items, footer: pages === 1 ? {} : { note, next: shown < pages ? String(shown + 1) : undefined } };
}
