/** Actions on many rows. Each row is changed only if it is still as the operator saw it. */
import { conflict, HttpError } from '../section.ts';
import type { Params } from '../views.ts';
import { type SelectedRow, selectedIn } from './inputs.ts';
import { counted } from './values.ts';

/** A browser waits for the response, so an action on many rows stops after this time. */
const BULK_MS_MAX = 20_000;

/**
 * Calls `change` for each selected row. It returns false for a row that has changed meanwhile, or that the action does
 * not apply to. A row for which it throws a conflict does not stop the others.
 */
export async function changeSelected(
  params: Params,
  noun: string,
  change: (row: SelectedRow) => Promise<boolean>,
): Promise<string> {
  const rows = selectedIn(params);
  const deadline = performance.now() + BULK_MS_MAX;
  const refusals: string[] = [];
  let changed = 0;
  let unchanged = 0;
  // One at a time, because the pool is the application's.
  for (const row of rows) {
    if (performance.now() >= deadline) break;
    try {
      if (await change(row)) changed++;
      else unchanged++;
    } catch (error) {
      if (!(error instanceof HttpError && error.status === 409)) throw error;
      refusals.push(error.message);
    }
  }
  if (unchanged === rows.length)
    throw conflict(
      `The selected ${noun}s have changed since the page showed them, or this does not apply to their state. Nothing was done.`,
    );
  const left = rows.length - changed - unchanged - refusals.length;
  const report = [
    changed > 0 && `Applied to ${counted(changed, noun)}.`,
    unchanged > 0 && `${counted(unchanged, noun)} had changed or had another state, and stayed untouched.`,
    refusals.length > 0 && `It failed for ${counted(refusals.length, noun)}: ${refusals[0]}`,
    left > 0 && `Repeat the action for the other ${counted(left, noun)}.`,
  ]
    .filter(Boolean)
    .join(' ');
  if (changed === 0) throw conflict(report);
  return report;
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
