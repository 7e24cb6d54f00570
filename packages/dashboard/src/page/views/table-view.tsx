import { type Signal, useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import type { Table } from '../../views.ts';
import { ActionButtons } from './actions.tsx';
import { useScope } from './scope.ts';
import { ValueView } from './value-view.tsx';

export function TableView({ table }: { readonly table: Table }): JSX.Element {
  const { route } = useScope();
  const { title, rows, empty, search, sorts, actions = [], selectionActions = [] } = table;
  const checked = useSignal<readonly string[]>([]);
  useLayoutEffect(() => {
    checked.value = [];
  }, [JSON.stringify(route)]);
  // A row that has left the page must not be changed unseen.
  const selected = rows.map(({ id }) => id).filter((id) => checked.value.includes(id));
  const onSelected = selectionActions.map((action) => ({
    ...action,
    label: `${action.label} (${selected.length})`,
    params: { ...action.params, rows: JSON.stringify(selected) },
  }));
  const term = search === undefined ? undefined : route.params['search'];
  return (
    <div class="card">
      <div class="toolbar">
        <h3>{title}</h3>
        {search !== undefined && <SearchBox label={search} />}
        {sorts !== undefined && <Sorts sorts={sorts} />}
        <ActionButtons actions={selected.length > 0 ? onSelected : actions} />
      </div>
      {rows.length > 0 ? (
        <Rows table={table} checked={checked} />
      ) : (
        <div class="empty">
          <strong>{term === undefined ? empty.title : `Nothing matches “${term}”`}</strong>
          {term === undefined && empty.hint !== undefined && <p>{empty.hint}</p>}
        </div>
      )}
      <Footer table={table} />
    </div>
  );
}

interface RowsProps {
  readonly table: Table;
  readonly checked: Signal<readonly string[]>;
}

function Rows({ table: { title, columns, rows, isSummary, selectionActions = [] }, checked }: RowsProps): JSX.Element {
  const { isReadOnly } = useScope();
  const hasActions = !isReadOnly && rows.some(({ actions = [] }) => actions.length > 0);
  const isSelectable = !isReadOnly && selectionActions.length > 0;
  const checkbox = (label: string, ids: readonly string[]): JSX.Element => (
    <input
      type="checkbox"
      aria-label={label}
      checked={ids.every((id) => checked.value.includes(id))}
      onChange={({ currentTarget }) => {
        checked.value = [...checked.value.filter((id) => !ids.includes(id)), ...(currentTarget.checked ? ids : [])];
      }}
    />
  );
  return (
    <section class="scrolls" aria-label={title} tabindex={0}>
      <table class={hasActions ? 'list with-actions' : isSummary ? 'list summary' : 'list'}>
        <thead>
          <tr>
            {isSelectable && (
              <td>
                {checkbox(
                  'Select all on this page',
                  rows.map(({ id }) => id),
                )}
              </td>
            )}
            {(hasActions ? [...columns, 'Actions'] : columns).map((column) => (
              <th key={column} scope="col">
                {column}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(({ id, cells, actions = [] }) => (
            <tr key={id}>
              {isSelectable && <td>{checkbox(`Select ${id}`, [id])}</td>}
              {cells.map((cell, position) => (
                <td key={position}>
                  <ValueView value={cell} />
                </td>
              ))}
              {hasActions && (
                <td>
                  <ActionButtons actions={actions} />
                </td>
              )}
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

function Sorts({ sorts }: { readonly sorts: NonNullable<Table['sorts']> }): JSX.Element {
  const { route, hrefOf } = useScope();
  const { sort = sorts[0]?.id, page: _page, ...others } = route.params;
  return (
    <select
      aria-label="Order"
      value={sort}
      onChange={({ currentTarget }) => {
        location.hash = hrefOf({ ...others, sort: currentTarget.value });
      }}
    >
      {sorts.map(({ id, label }) => (
        <option key={id} value={id}>
          {label}
        </option>
      ))}
    </select>
  );
}

function SearchBox({ label }: { readonly label: string }): JSX.Element {
  const { route, hrefOf } = useScope();
  const { search = '', page: _page, ...others } = route.params;
  const text = useSignal(search);
  useLayoutEffect(() => {
    text.value = search;
  }, [search]);
  const submit = (): void => {
    const term = text.value.trim();
    location.hash = hrefOf(term === '' ? others : { ...others, search: term });
  };
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        submit();
      }}
    >
      <input
        type="search"
        aria-label={label}
        placeholder={label}
        maxLength={200}
        value={text.value}
        onInput={({ currentTarget }) => {
          text.value = currentTarget.value;
          if (text.value === '' && search !== '') submit();
        }}
      />
      <button type="submit">Search</button>
    </form>
  );
}

/** Only the table with the search box is paged. */
function Footer({ table: { note, next, search } }: { readonly table: Table }): JSX.Element | null {
  const { route, hrefOf } = useScope();
  const { page, ...others } = route.params;
  const isLaterPage = search !== undefined && page !== undefined;
  if (note === undefined && next === undefined && !isLaterPage) return null;
  return (
    <div class="footer">
      <span>{note}</span>
      {isLaterPage && <a href={hrefOf(others)}>First page</a>}
      {next !== undefined && <a href={hrefOf({ ...others, page: next })}>Next page</a>}
    </div>
  );
}
