import { type Signal, useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import type { Row, Table } from '../../views.ts';
import { useFitting } from '../use-fitting.ts';
import { ActionButtons } from './actions.tsx';
import { formatRoute } from './route.ts';
import { useScope } from './scope.ts';
import { type SteadyRows, useSteadyRows } from './steady-rows.ts';
import { Filters, Footer, SearchBox, Sorts } from './table-controls.tsx';
import { ValueView } from './value-view.tsx';

/** The checked rows, as they were when they were checked. */
type Checked = Signal<readonly Row[]>;

const includes = (rows: readonly Row[], { id }: Row): boolean => rows.some((row) => row.id === id);

export function TableView({ table }: { readonly table: Table }): JSX.Element {
  const { route, successes } = useScope();
  const { title, search, sorts, filters, actions = [], selectionActions = [] } = table;
  const checked: Checked = useSignal([]);
  const steady = useSteadyRows(table, checked.value.length > 0);
  useLayoutEffect(() => {
    checked.value = [];
  }, [JSON.stringify(route), successes]);
  // A row that has left the list or has changed is no longer the one that was checked, even if it comes back.
  const selected = steady.rows.filter(
    (row) => row.isGone !== true && checked.value.some(({ id, seen }) => row.id === id && row.seen === seen),
  );
  useLayoutEffect(() => {
    if (selected.length < checked.value.length) checked.value = selected;
  });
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
        {steady.rows.length > 0 ? <Rows table={table} steady={steady} checked={checked} /> : <Empty table={table} />}
      </div>
      <Footer table={table} />
      {steady.isOutdated && (
        <div class="footer">
          The list has changed. It is updated when {selected.length > 0 ? 'no row is checked' : 'the pointer leaves it'}
          .
        </div>
      )}
    </div>
  );
}

/** Continues a search that has found nothing so far, and says that nothing matches only at its end. */
function Empty({
  table: { empty, search, isPartial, pageParam = 'page', next },
}: {
  readonly table: Table;
}): JSX.Element {
  const { route, hrefOf, shownHash } = useScope();
  const hash = formatRoute(route);
  /** The page to which the search has come from its first page, without a match. */
  const reached = useRef<string | undefined>(undefined);
  const isFromStart = route.params[pageParam] === undefined || reached.current === hash;
  const target = isPartial === true && next !== undefined ? hrefOf({ ...route.params, [pageParam]: next }) : undefined;
  useEffect(() => {
    if (target === undefined || shownHash !== hash) return;
    if (isFromStart) reached.current = target;
    location.replace(target);
  }, [target, shownHash]);
  const term = search === undefined ? undefined : route.params['search'];
  const noMatch = `${isFromStart ? 'Nothing' : 'Nothing else'} matches “${term}”`;
  if (target !== undefined) return <p class="loading">Searching…</p>;
  return (
    <div class="empty">
      <strong>{term === undefined ? empty.title : noMatch}</strong>
      {term === undefined && empty.hint !== undefined && <p>{empty.hint}</p>}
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
    <section class="scrolls" aria-label={title} ref={useFitting()}>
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
