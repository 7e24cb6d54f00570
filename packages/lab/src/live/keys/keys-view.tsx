import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useReadAgain } from '../again.ts';
import { beginning, readable, typed } from '../calls/key.ts';
import { formatPlace, type Place } from '../place.ts';
import { EntryView } from './entry-view.tsx';
import { type FolderRow, type KeyRow, type Level, readLevel, wayTo } from './level.ts';
import { NewKey } from './new-key.tsx';

const EVERY_MS = 3000;
/** Bytes of a name that are shown in the list. */
const NAME_MAX = 200;
const NOT_ALL = 'Permission denied: you may not read all keys that begin so. Type the beginning of those that you may.';

interface Props {
  readonly place: Place;
  readonly mayWrite: boolean;
}

/** All keys, one level at a time, and the one that is open. */
export function KeysView({ place, mayWrite }: Props): JSX.Element {
  const { open: _, ...listed } = place;
  const { shown, again } = useReadAgain(formatPlace(listed), EVERY_MS, () => readLevel(place));
  const { value: level, problem } = shown.value;
  return (
    <div class={`keys ${place.open === undefined ? '' : 'with-entry'}`}>
      <section class="card" aria-label="Keys">
        <Way place={place} level={level} />
        <Search key={`${place.revision} ${place.under}`} place={place} />
        {problem !== undefined && (
          <p class="trouble" role="alert">
            {problem === 'permission denied' ? NOT_ALL : problem}
          </p>
        )}
        {level === undefined && problem === undefined && <p class="hint">Reading…</p>}
        {place.revision !== undefined && (
          <p class="then">
            This is how it was in revision {place.revision}.{' '}
            <a href={formatPlace({ view: 'keys', under: place.under })}>See it as it is now</a>
          </p>
        )}
        {level !== undefined && <Rows place={place} level={level} />}
        {mayWrite && place.revision === undefined && <NewKey under={place.under} done={again} />}
      </section>
      {place.open !== undefined && (
        <EntryView key={place.open} place={place} open={place.open} mayWrite={mayWrite} changed={again} />
      )}
    </div>
  );
}

/** Where one is, and the folders above. */
function Way({ place, level }: { readonly place: Place; readonly level: Level | undefined }): JSX.Element {
  const way = wayTo(place.under);
  const elsewhere = { view: 'keys', ...(place.revision === undefined ? {} : { revision: place.revision }) } as const;
  return (
    <nav class="way" aria-label="Folders">
      {way.map((under, index) => (
        <a
          key={under}
          href={formatPlace({ ...elsewhere, under })}
          aria-current={index === way.length - 1 ? 'location' : undefined}
        >
          {index === 0 ? 'All keys' : readable(under.slice(way[index - 1]!.length))}
        </a>
      ))}
      {level !== undefined && (
        <span class="count">
          {inWords(level.count)} · <a href={formatPlace({ view: 'watch', under: place.under })}>Events</a>
        </span>
      )}
    </nav>
  );
}

const inWords = (count: number): string => (count === 1 ? '1 key' : `${count.toLocaleString('en')} keys`);

/** Narrows the list, or shows it as it was. */
function Search({ place }: { readonly place: Place }): JSX.Element {
  const text = useSignal(readable(place.under));
  const revision = useSignal(place.revision === undefined ? '' : String(place.revision));
  const go = (event: Event): void => {
    event.preventDefault();
    const under = typed(text.value);
    const then = Number(revision.value);
    location.hash = formatPlace({ view: 'keys', under, ...(then > 0 ? { revision: then } : {}) });
  };
  return (
    <form class="search" onSubmit={go}>
      <label>
        <span>Begins with</span>
        <input
          type="search"
          value={text.value}
          autocomplete="off"
          spellcheck={false}
          onInput={(event) => {
            text.value = event.currentTarget.value;
          }}
        />
      </label>
      <label class="revision">
        <span>As of revision</span>
        <input
          type="text"
          inputMode="numeric"
          pattern="\d*"
          placeholder="now"
          value={revision.value}
          onInput={(event) => {
            revision.value = event.currentTarget.value;
          }}
        />
      </label>
      <button type="submit">Show</button>
    </form>
  );
}

function Rows({ place, level }: { readonly place: Place; readonly level: Level }): JSX.Element {
  const { from: _, ...first } = place;
  const isPaged = place.from !== undefined || level.next !== undefined;
  return (
    <>
      {level.rows.length === 0 && (
        <p class="hint">{place.under === '' ? 'There are no keys yet.' : 'No key begins so.'}</p>
      )}
      <ul class="rows">
        {level.rows.map((row) => (
          <li key={row.kind === 'folder' ? `/${row.prefix}` : row.key}>
            {row.kind === 'folder' ? <Folder row={row} place={place} /> : <KeyLink row={row} place={place} />}
          </li>
        ))}
      </ul>
      {isPaged && (
        <nav class="pages" aria-label="Pages of the list">
          {place.from !== undefined && <a href={formatPlace(first)}>First page</a>}
          {level.next !== undefined && <a href={formatPlace({ ...place, from: level.next })}>Next page</a>}
        </nav>
      )}
    </>
  );
}

/** Without what all of the list have in common. */
const ownName = (key: string, { under }: Place): string => {
  const folder = under.slice(0, under.lastIndexOf('/') + 1);
  const own = key.slice(folder.length);
  return `${readable(beginning(own, NAME_MAX))}${own.length > NAME_MAX ? '…' : ''}`;
};

function Folder({ row, place }: { readonly row: FolderRow; readonly place: Place }): JSX.Element {
  const { from: _, open: __, ...rest } = place;
  return (
    <a class="folder" href={formatPlace({ ...rest, under: row.prefix })}>
      <span class="name">{ownName(row.prefix, place)}</span>
      <span class="more">{inWords(row.count)}</span>
    </a>
  );
}

function KeyLink({ row, place }: { readonly row: KeyRow; readonly place: Place }): JSX.Element {
  const name = ownName(row.key, place);
  return (
    <a href={formatPlace({ ...place, open: row.key })} aria-current={place.open === row.key ? 'true' : undefined}>
      <span class="name">{name === '' ? '(the folder’s own key)' : name}</span>
      <span class="more">
        {row.lease !== 0 && <span class="leased">leased</span>} revision {row.modRevision}
      </span>
    </a>
  );
}
