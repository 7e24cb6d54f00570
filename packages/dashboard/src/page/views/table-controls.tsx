/** The controls of a table. Each sets a parameter of the view. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import type { Field, Table } from '../../views.ts';
import { FieldInput, initialValues, submittedValues } from './fields.tsx';
import { navigate } from './navigate.ts';
import { useScope } from './scope.ts';

export function Sorts({ sorts }: { readonly sorts: NonNullable<Table['sorts']> }): JSX.Element {
  const { route, hrefOf } = useScope();
  const { sort, page: _page, ...others } = route.params;
  return (
    <select
      aria-label="Order"
      value={(sorts.find(({ id }) => id === sort) ?? sorts[0])?.id}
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

export function SearchBox({ label }: { readonly label: string }): JSX.Element {
  const { route, hrefOf } = useScope();
  const { search = '', page: _page, ...others } = route.params;
  const text = useSignal(search);
  useLayoutEffect(() => {
    text.value = search;
  }, [search]);
  const submit = (): void => {
    const term = text.value.trim();
    navigate(hrefOf(term === '' ? others : { ...others, search: term }));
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

export function Filters({ fields }: { readonly fields: readonly Field[] }): JSX.Element {
  const { route, hrefOf } = useScope();
  const { page: _page, ...others } = route.params;
  const applied = initialValues(fields, route.params);
  const values = useSignal(applied);
  useLayoutEffect(() => {
    values.value = applied;
  }, [JSON.stringify(applied)]);
  const submit = (event: Event): void => {
    event.preventDefault();
    const params = Object.entries({ ...others, ...submittedValues(fields, values.value) });
    location.hash = hrefOf(Object.fromEntries(params.filter(([, value]) => value !== '')));
  };
  return (
    <form class="filters" onSubmit={submit}>
      {fields.map((field) => (
        <FieldInput key={field.name} field={field} values={values} error={field.error} />
      ))}
      <div class="field">
        <button type="submit">Apply</button>
      </div>
    </form>
  );
}

/** Returns the link to the page from which this tab has reached `href`, after recording `from` as that link. */
function cameFrom(href: string, from?: string): string | undefined {
  try {
    if (from !== undefined) sessionStorage.setItem(`quorate-page ${href}`, from);
    return sessionStorage.getItem(`quorate-page ${href}`) ?? undefined;
  } catch {
    // The storage is disabled or full. The link to the first page remains.
    return undefined;
  }
}

export function Footer({ table: { note, pageParam, next, previous } }: { readonly table: Table }): JSX.Element | null {
  const { route, hrefOf } = useScope();
  if (pageParam === undefined) return note === undefined ? null : <div class="footer">{note}</div>;
  const { [pageParam]: page, ...others } = route.params;
  const hrefTo = (target: string): string => hrefOf({ ...others, [pageParam]: target });
  const here = page === undefined ? hrefOf(others) : hrefTo(page);
  const back = previous === undefined ? page && cameFrom(here) : hrefTo(previous);
  if ((note ?? next ?? previous ?? page) === undefined) return null;
  return (
    <div class="footer">
      <span>{note}</span>
      {page !== undefined && page !== '1' && <a href={hrefOf(others)}>First page</a>}
      {back && <a href={back}>Previous page</a>}
      {next !== undefined && (
        <a href={hrefTo(next)} onClick={() => cameFrom(hrefTo(next), here)}>
          Next page
        </a>
      )}
    </div>
  );
}
