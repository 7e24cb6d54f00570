/**
 * Keeps the rows of a table in place while the pointer is over them or some are checked. A click then hits what it was
 * aimed at, and newer rows do not push a selection off the page.
 */
import { useSignal } from '@preact/signals';
import { useRef } from 'preact/hooks';
import type { Row, Table } from '../../views.ts';
import { useScope } from './scope.ts';

/** A finger leaves the table with every tap, so the rows stay for this long afterwards. */
const RELEASE_MS = 700;

export interface SteadyRows {
  readonly columns: readonly string[];
  /** A row that `isGone` has left the list, and only holds its place. */
  readonly rows: readonly (Row & { readonly isGone?: boolean })[];
  /** Whether the latest rows differ in their ids or their order. */
  readonly isOutdated: boolean;
  readonly listeners: { onPointerEnter(): void; onPointerLeave(): void };
}

export function useSteadyRows(table: Table, hasSelection: boolean): SteadyRows {
  const { shownHash, isReadOnly } = useScope();
  const isPointedAt = useSignal(false);
  const release = useRef<ReturnType<typeof setTimeout> | undefined>(undefined);
  const held = useRef({ shownHash, table });
  const hasControls = held.current.table.rows.some(
    ({ actions = [], seen }) => actions.length > 0 || seen !== undefined,
  );
  if (!(isPointedAt.value || hasSelection) || isReadOnly || !hasControls || held.current.shownHash !== shownHash)
    held.current = { shownHash, table };
  const { columns, rows } = held.current.table;
  const hasSameColumns = String(columns) === String(table.columns);
  const latest = new Map(table.rows.map((row) => [row.id, row]));
  // Newer rows may have pushed the last ones to the next page. They are not known to be gone.
  const hasNewRows = table.rows.some(({ id }) => !rows.some((row) => row.id === id));
  const mayBePushed = table.next !== undefined && hasNewRows;
  const lastKnown = mayBePushed ? rows.findLastIndex(({ id }) => latest.has(id)) : rows.length;
  return {
    columns,
    rows: rows.map((row, index) => {
      const current = latest.get(row.id);
      if (current === undefined) return { ...row, isGone: index <= lastKnown };
      return hasSameColumns ? current : row;
    }),
    isOutdated: rows.length !== table.rows.length || rows.some(({ id }, index) => table.rows[index]!.id !== id),
    listeners: {
      onPointerEnter() {
        clearTimeout(release.current);
        isPointedAt.value = true;
      },
      onPointerLeave() {
        release.current = setTimeout(() => {
          isPointedAt.value = false;
        }, RELEASE_MS);
      },
    },
  };
}
