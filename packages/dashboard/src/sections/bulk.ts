/** Actions on many rows. Each row is changed only if it is still as the operator saw it. */
import { conflict } from '../section.ts';
import type { Params } from '../views.ts';
import { type SelectedRow, selectedIn } from './inputs.ts';
import { counted } from './values.ts';

/** A browser waits for the response, so an action on a whole list stops after this time. */
const BULK_MS_MAX = 20_000;

/** Calls `change` for each selected row. It returns false for a row that has changed meanwhile. */
export async function changeSelected(
  params: Params,
  noun: string,
  change: (row: SelectedRow) => Promise<boolean>,
): Promise<string> {
  const rows = selectedIn(params);
  let changed = 0;
  // One at a time, because the pool is the application's.
  for (const row of rows) if (await change(row)) changed++;
  if (changed === 0)
    throw conflict(`The selected ${noun}s have changed since the page showed them, so nothing was done.`);
  const others = changed < rows.length ? ' The others had changed, and were left alone.' : '';
  return `Applied to ${counted(changed, noun)}.${others}`;
}

/**
 * Calls `changePage` until it returns no cursor, and describes the result.
 *
 * @param verb Such as `Deleted`.
 */
export async function changePages<Cursor>(
  verb: string,
  noun: string,
  changePage: (cursor: Cursor | undefined) => Promise<{ readonly changed: number; readonly next: Cursor | undefined }>,
): Promise<string> {
  const deadline = performance.now() + BULK_MS_MAX;
  let total = 0;
  let cursor: Cursor | undefined;
  do {
    const { changed, next } = await changePage(cursor);
    total += changed;
    cursor = next;
  } while (cursor !== undefined && performance.now() < deadline);
  if (cursor !== undefined) return `${verb} ${counted(total, noun)} so far. Repeat the action for the rest.`;
  if (total === 0) throw conflict(`The ${noun}s that the page showed have changed, so nothing was done.`);
  return `${verb} ${counted(total, noun)}.`;
}
