import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { usePolling } from '../../use-polling.ts';
import { ResponseError } from '../calls/calls.ts';
import { parseTypedKey, readable, truncate } from '../calls/key.ts';
import { Alert, Field } from '../form.tsx';
import { List } from '../list.tsx';
import { formatRoute, type Route } from '../route.ts';
import { DeletedKeys } from './deleted-keys.tsx';
import { EntryView } from './entry-view.tsx';
import { breadcrumbsTo, type FolderRow, type KeyRow, type Level, readLevel } from './level.ts';
import { NewKey } from './new-key.tsx';

const EVERY_MS = 3000;
/** Key names are truncated to this many bytes in the list. */
const NAME_MAX = 200;
const PREFIX_DENIED =
  'Permission denied: you may not read all keys with this prefix. Enter a prefix that you may read.';

function explainDenial(error: unknown): never {
  throw error instanceof ResponseError && error.code === 'permission-denied' ? new Error(PREFIX_DENIED) : error;
}

interface Props {
  readonly route: Route;
  readonly mayWrite: boolean;
}

/** Browses the keys one folder at a time, next to the selected key. */
export function KeysView({ route, mayWrite }: Props): JSX.Element {
  const { open: _, ...listed } = route;
  const { shown, refresh } = usePolling(formatRoute(listed), EVERY_MS, () => readLevel(route).catch(explainDenial));
  const { value: level, problem } = shown.value;
  return (
    <div class={`keys ${route.open === undefined ? '' : 'with-entry'}`}>
      <section class="card" aria-label="Keys">
        <Breadcrumbs route={route} level={level} />
        <Search key={`${route.revision} ${route.under}`} route={route} />
        <Alert text={problem} />
        {level === undefined && problem === undefined && <p class="hint">Loading…</p>}
        {route.revision !== undefined && (
          <p class="notice warning">
            Showing revision {route.revision}.{' '}
            <a href={formatRoute({ view: 'keys', under: route.under })}>Show the latest revision</a>
          </p>
        )}
        {level !== undefined && <Rows route={route} level={level} />}
        {level !== undefined && route.revision === undefined && <DeletedKeys key={route.under} under={route.under} />}
        {mayWrite && route.revision === undefined && <NewKey under={route.under} done={refresh} />}
      </section>
      {route.open !== undefined && (
        <EntryView key={route.open} route={route} open={route.open} mayWrite={mayWrite} changed={refresh} />
      )}
    </div>
  );
}

/** Breadcrumbs from the root to the current prefix. */
function Breadcrumbs({ route, level }: { readonly route: Route; readonly level: Level | undefined }): JSX.Element {
  const way = breadcrumbsTo(route.under);
  const elsewhere = { view: 'keys', ...(route.revision === undefined ? {} : { revision: route.revision }) } as const;
  return (
    <nav class="way" aria-label="Folders">
      {way.map((under, index) => (
        <a
          key={under}
          href={formatRoute({ ...elsewhere, under })}
          aria-current={index === way.length - 1 ? 'location' : undefined}
        >
          {index === 0 ? 'All keys' : readable(under.slice(way[index - 1]!.length))}
        </a>
      ))}
      {level !== undefined && (
        <span class="count">
          {formatKeyCount(level.count)} · <a href={formatRoute({ view: 'watch', under: route.under })}>Events</a>
        </span>
      )}
    </nav>
  );
}

const formatKeyCount = (count: number): string => (count === 1 ? '1 key' : `${count.toLocaleString('en')} keys`);

/** Filters the list by prefix, or selects an earlier revision. */
function Search({ route }: { readonly route: Route }): JSX.Element {
  const text = useSignal(readable(route.under));
  const revision = useSignal(route.revision === undefined ? '' : String(route.revision));
  const go = (event: Event): void => {
    event.preventDefault();
    const under = parseTypedKey(text.value);
    const then = Number(revision.value);
    location.hash = formatRoute({ view: 'keys', under, ...(then > 0 ? { revision: then } : {}) });
  };
  return (
    <form class="search" onSubmit={go}>
      <Field label="Prefix" text={text} type="search" />
      <Field label="As of revision" text={revision} placeholder="now" isNumber />
      <button type="submit">Show</button>
    </form>
  );
}

function Rows({ route, level }: { readonly route: Route; readonly level: Level }): JSX.Element {
  const { from: _, ...first } = route;
  const isPaged = route.from !== undefined || level.next !== undefined;
  return (
    <>
      {level.rows.length === 0 && (
        <p class="hint">{route.under === '' ? 'There are no keys yet.' : 'No key has this prefix.'}</p>
      )}
      {level.rows.length > 0 && (
        <List class="key-list" columns={['Name', 'Type', 'Revision']}>
          {level.rows.map((row) =>
            row.kind === 'folder' ? (
              <FolderLine key={`folder ${row.prefix}`} row={row} route={route} />
            ) : (
              <KeyLine key={`key ${row.key}`} row={row} route={route} />
            ),
          )}
        </List>
      )}
      {isPaged && (
        <nav class="footer" aria-label="Pagination">
          {route.from !== undefined && <a href={formatRoute(first)}>First page</a>}
          {level.next !== undefined && <a href={formatRoute({ ...route, from: level.next })}>Next page</a>}
        </nav>
      )}
    </>
  );
}

/** Returns a key's display name without the current folder. */
const ownName = (key: string, { under }: Route): string => {
  const folder = under.slice(0, under.lastIndexOf('/') + 1);
  const own = key.slice(folder.length);
  return `${readable(truncate(own, NAME_MAX))}${own.length > NAME_MAX ? '…' : ''}`;
};

function FolderLine({ row, route }: { readonly row: FolderRow; readonly route: Route }): JSX.Element {
  const { from: _, open: __, ...rest } = route;
  return (
    <tr class="folder">
      <th scope="row" class="name">
        <a href={formatRoute({ ...rest, under: row.prefix })}>{ownName(row.prefix, route)}</a>
      </th>
      <td>folder, {formatKeyCount(row.count)}</td>
      <td />
    </tr>
  );
}

function KeyLine({ row, route }: { readonly row: KeyRow; readonly route: Route }): JSX.Element {
  const name = ownName(row.key, route);
  return (
    <tr>
      <th scope="row" class="name">
        <a href={formatRoute({ ...route, open: row.key })} aria-current={route.open === row.key ? 'true' : undefined}>
          {name === '' ? '(key with the folder’s name)' : name}
        </a>
      </th>
      <td>{row.lease === 0 ? 'key' : 'leased key'}</td>
      <td>{row.modRevision}</td>
    </tr>
  );
}
