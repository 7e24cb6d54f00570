import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { TableHead } from '../parts/table-head.tsx';
import type { Table } from '../views.ts';
import { ActionButtons } from './actions.tsx';
import { useScope } from './scope.ts';
import { ValueView } from './value-view.tsx';

export function TableView({ table }: { readonly table: Table }): JSX.Element {
  const { route } = useScope();
  const { title, rows, empty, search, actions = [] } = table;
  const term = search === undefined ? undefined : route.params['search'];
  return (
    <div class="card">
      <div class="toolbar">
        <h3>{title}</h3>
        {search !== undefined && <SearchBox label={search} />}
        <ActionButtons actions={actions} />
      </div>
      {rows.length > 0 ? (
        <Rows table={table} />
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

function Rows({ table: { title, columns, rows } }: { readonly table: Table }): JSX.Element {
  const { isReadOnly } = useScope();
  const hasActions = !isReadOnly && rows.some(({ actions = [] }) => actions.length > 0);
  return (
    <section class="scrolls" aria-label={title} tabindex={0}>
      <table class={hasActions ? 'list with-actions' : 'list'}>
        <TableHead columns={hasActions ? [...columns, 'Actions'] : columns} />
        <tbody>
          {rows.map(({ id, cells, actions = [] }) => (
            <tr key={id}>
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
