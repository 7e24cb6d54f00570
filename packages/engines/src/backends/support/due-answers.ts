/** What the implementations of `Backend.due` share. */
import type { DueAnswer, DueQuery } from '../../ports/due-work.ts';

/** A query of one kind, with its position in the request. */
export type Numbered<Kind extends DueQuery['kind']> = DueQuery & { readonly kind: Kind; readonly at: number };

/** For each kind that a backend knows: the part of its request that answers all queries of that kind. */
export type DueParts<Part> = { readonly [Kind in DueQuery['kind']]?: (queries: readonly Numbered<Kind>[]) => Part };

/** One fact about the query at position `at`: a due time, or a record. A query may have any number of them. */
export interface DueRow {
  readonly at: number;
  readonly inMs?: number | undefined;
  readonly record?: { readonly key: string; readonly revision: bigint } | undefined;
}

/**
 * Builds a part for each kind that is asked about, and has `send` run them in one request.
 *
 * @param send Returns the rows of all parts. The records of a query must be in key order.
 */
export async function answerDue<Part>(
  queries: readonly DueQuery[],
  parts: DueParts<Part>,
  send: (parts: readonly Part[]) => Promise<readonly DueRow[]>,
  isNotified: (query: DueQuery) => boolean = () => false,
): Promise<(DueAnswer | undefined)[]> {
  const numbered = queries.map((query, at) => ({ ...query, at }));
  const kinds = [...new Set(queries.map(({ kind }) => kind))].filter((kind) => Object.hasOwn(parts, kind));
  const built = kinds.map((kind) => parts[kind]!(numbered.filter((query) => query.kind === kind) as never));
  const rows = built.length === 0 ? [] : await send(built);
  const answers = queries.map((query) => {
    const records: NonNullable<DueRow['record']>[] = [];
    if (!kinds.includes(query.kind)) return undefined;
    return { dueInMs: Infinity, isNotified: isNotified(query), ...(query.kind === 'records' && { records }) };
  });
  for (const { at, inMs = Infinity, record } of rows) {
    const answer = answers[at]!;
    if (record !== undefined) answer.records!.push(record);
    answer.dueInMs = Math.min(answer.dueInMs, Math.max(0, Math.ceil(inMs)));
  }
  return answers;
}
