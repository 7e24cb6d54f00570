/** Finds the jobs or runs that have had an error of one group. No index covers errors, so it reads state by state. */
import type { ErrorDetails } from '@quorate/engines';
import { errorGroupOf } from '@quorate/engines/internal';
import { HttpError } from '../../section.ts';
import type { Params, Table } from '../../views.ts';
import { PAGE_ROWS } from '../paging.ts';
import { counted } from '../values.ts';

/** A search reads for this long, and then offers to continue. */
const SEARCH_MS_MAX = 350;

interface Batch<T> {
  readonly items: readonly T[];
  readonly next: string | undefined;
}

interface ErrorSearch<State, T> {
  readonly noun: string;
  /** The likeliest first. */
  readonly states: readonly State[];
  read(state: State, cursor: string | undefined): Promise<Batch<T>>;
  errorsOf(item: T): readonly ErrorDetails[];
}

/** The parameter `error` is the id of the group, and `page` is a state and a cursor within it. */
export async function findWithError<State extends string, T>(
  { noun, states, read, errorsOf }: ErrorSearch<State, T>,
  { error: id, page = `${states[0]}:` }: Params,
): Promise<Batch<T> & { readonly note: string }> {
  const deadline = performance.now() + SEARCH_MS_MAX;
  let position = states.findIndex((state) => page.startsWith(`${state}:`));
  if (position < 0) throw new HttpError(400, `The page ${page} is not one of this list.`);
  let cursor = page.slice(page.indexOf(':') + 1) || undefined;
  const items: T[] = [];
  let searched = 0;
  do {
    const batch = await read(states[position]!, cursor);
    searched += batch.items.length;
    items.push(...batch.items.filter((item) => errorsOf(item).some((error) => errorGroupOf(error).id === id)));
    cursor = batch.next;
    if (cursor === undefined) position++;
  } while (position < states.length && items.length < PAGE_ROWS && performance.now() < deadline);
  const next = position < states.length ? `${states[position]}:${cursor ?? ''}` : undefined;
  const rest =
    next === undefined
      ? `The statistics also count ${noun}s that are no longer kept.`
      : 'The next page continues the search.';
  return { items, next, note: `Searched ${counted(searched, noun)}. ${rest}` };
}

/** Turns a list into that of the items with an error, if the parameters select one. */
export const ofError = (noun: string, params: Params): Partial<Table> =>
  'error' in params
    ? {
        title: `The ${noun}s that have had this error`,
        search: undefined,
        filters: undefined,
        sorts: undefined,
        // An action on the whole list would also change the items with other errors.
        actions: [],
        empty: { title: `None of the searched ${noun}s has had it` },
      }
    : {};
