import { InputError, type Section, type Shared } from './section.ts';
import { parseTime } from './times.ts';
import type { Block, Params, Table, View } from './views.ts';

const TIME_FILTERS = ['since', 'until', 'finishedSince', 'finishedUntil'];

/** A link may have an age such as `1h`, which would select other items by the time an action is confirmed. */
export function withFixedTimes(params: Params): Params {
  const fixed = TIME_FILTERS.flatMap((name) => {
    const time = parseTime(params[name] ?? '', new Date());
    return time?.dependsOn === 'now' ? [[name, time.at.toISOString()]] : [];
  });
  return { ...params, ...Object.fromEntries(fixed) };
}

/**
 * Reads a view. If the value of a filter is invalid, it reads the view without that filter, so that the form stays on
 * the page and explains the value. The table then has no rows and no actions, which would ignore the filter.
 */
export async function viewOrInvalidFilters(section: Section, shared: Shared, params: Params): Promise<View> {
  try {
    return await section.view(shared, params);
  } catch (error) {
    if (!(error instanceof InputError && error.field in params)) throw error;
    const { [error.field]: _, ...others } = params;
    const view = await viewOrInvalidFilters(section, shared, others).catch(() => undefined);
    const hasField = (block: Block): block is Table =>
      block.kind === 'table' && block.filters?.some(({ name }) => name === error.field) === true;
    if (view?.blocks.some(hasField) !== true) throw error;
    return { ...view, blocks: view.blocks.map((block) => (hasField(block) ? withError(block, error) : block)) };
  }
}

const withError = ({ title, search, filters = [] }: Table, { field, message }: InputError): Table => ({
  kind: 'table',
  title,
  ...(search !== undefined && { search }),
  filters: filters.map((filter) => (filter.name === field ? { ...filter, error: message } : filter)),
  columns: [],
  rows: [],
  empty: { title: 'Correct the filter to see this list' },
});
