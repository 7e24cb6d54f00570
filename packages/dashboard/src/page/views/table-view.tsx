import { type Signal, useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import type { Row, Table } from '../../views.ts';
import { ActionButtons } from './actions.tsx';
import { useScope } from './scope.ts';
import { type SteadyRows, useSteadyRows } from './steady-rows.ts';
import { Filters, Footer, SearchBox, Sorts } from './table-controls.tsx';
import { ValueView } from './value-view.tsx';

/** The checked rows, as they were when they were checked. */
type Checked = Signal<readonly Row[]>;

const includes = (rows: readonly Row[], { id }: Row): boolean => rows.some((row) => row.id === id);

export function TableView({ table }: { readonly table: Table }): JSX.Element {
  const { route } = useScope();
  const { title, rows, empty, search, sorts, filters, actions = [], selectionActions = [] } = table;
  const steady = useSteadyRows(table);
  const checked: Checked = useSignal([]);
  useLayoutEffect(() => {
    checked.value = [];
  }, [JSON.stringify(route)]);
  // A row that has left the page or has changed is no longer the one that was checked, even if it comes back.
  const selected = checked.value.filter(({ id, seen }) => rows.some((row) => row.id === id && row.seen === seen));
  useLayoutEffect(() => {
    if (selected.length < checked.value.length) checked.value = selected;
  });
  const term = search === undefined ? undefined : route.params['search'];
  return (
    <div class="card">
      <div class="toolbar">
        <h3>{title}</h3>
        {search !== undefined && <SearchBox label={search} />}
        {sorts !== undefined && <Sorts sorts={sorts} />}
        {selected.length === 0 ? (
          <ActionButtons actions={actions} />
        ) : (
          <ActionButtons
            actions={selectionActions.map((action) => ({ ...action, label: `${action.label} (${selected.length})` }))}
            input={{ rows: JSON.stringify(selected.map(({ id, seen }) => ({ id, seen }))) }}
          />
        )}
      </div>
      {filters !== undefined && <Filters fields={filters} />}
      <div {...steady.listeners}>
        {steady.rows.length > 0 ? (
          <Rows table={table} steady={steady} checked={checked} />
        ) : (
          <div class="empty">
            <strong>{term === undefined ? empty.title : `Nothing matches “${term}”`}</strong>
            {term === undefined && empty.hint !== undefined && <p>{empty.hint}</p>}
          </div>
        )}
      </div>
      <Footer table={table} />
      {steady.isOutdated && <div class="footer">The list has changed. It is updated when the pointer leaves it.</div>}
    </div>
  );
}

interface RowsProps {
  readonly table: Table;
  readonly steady: SteadyRows;
  readonly checked: Checked;
}

function Rows({ table: { title, isSummary }, steady: { columns, rows }, checked }: RowsProps): JSX.Element {
  const { isReadOnly } = useScope();
  const hasActions = !isReadOnly && rows.some(({ actions = [] }) => actions.length > 0);
  const selectable = rows.filter(({ seen, isGone }) => seen !== undefined && isGone !== true);
  const isSelectable = !isReadOnly && rows.some(({ seen }) => seen !== undefined);
  const checkbox = (label: string, own: readonly Row[]): JSX.Element => (
    <input
      type="checkbox"
      aria-label={label}
      checked={own.length > 0 && own.every((row) => includes(checked.value, row))}
      onChange={({ currentTarget }) => {
        checked.value = [...checked.value.filter((row) => !includes(own, row)), ...(currentTarget.checked ? own : [])];
      }}
    />
  );
  return (
    <section class="scrolls" aria-label={title} tabindex={0}>
      <table class={hasActions ? 'list with-actions' : isSummary ? 'list summary' : 'list'}>
        <thead>
          <tr>
            {isSelectable && <td>{checkbox('Select all on this page', selectable)}</td>}
            {(hasActions ? [...columns, 'Actions'] : columns).map((column) => (
              <th key={column} scope="col">
                {column}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={row.id} inert={row.isGone === true}>
              {isSelectable && <td>{row.seen !== undefined && checkbox(`Select ${row.id}`, [row])}</td>}
              {row.cells.map((cell, position) => (
                <td key={position}>
                  {position === 0 && row.depth !== undefined && row.depth > 0 && (
                    <span class="branch" aria-hidden="true">{`${'\u2003'.repeat(row.depth - 1)}└ `}</span>
                  )}
                  <ValueView value={cell} />
                </td>
              ))}
              {hasActions && (
                <td>
                  <ActionButtons actions={row.actions ?? []} />
                </td>
              )}
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}
