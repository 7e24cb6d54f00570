import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import { readable, typed } from '../calls/key.ts';
import { formatPlace, type Place } from '../place.ts';
import { type Connection, EVENTS_MAX, type SeenEvent, Watching } from './watching.ts';

/** What happens to the keys, while it happens. */
export function WatchView({ place }: { readonly place: Place }): JSX.Element {
  const { under } = place;
  const watching = useMemo(() => new Watching(under), [under]);
  useEffect(() => {
    const follow = (): void => (document.hidden ? watching.rest() : watching.wake());
    document.addEventListener('visibilitychange', follow);
    follow();
    void watching.run();
    return () => {
      document.removeEventListener('visibilitychange', follow);
      watching[Symbol.dispose]();
    };
  }, [watching]);
  /** Whoever reads wants the list to stand still; it is listened all the same. */
  const held = useSignal<readonly SeenEvent[] | undefined>(undefined);
  const events = held.value ?? watching.events.value;
  const text = useSignal(readable(under));
  return (
    <section class="card" aria-label="Events">
      <form
        class="search events-of"
        onSubmit={(event) => {
          event.preventDefault();
          location.hash = formatPlace({ view: 'watch', under: typed(text.value) });
        }}
      >
        <label>
          <span>Events of keys that begin with</span>
          <input
            type="search"
            value={text.value}
            placeholder="all keys"
            autocomplete="off"
            spellcheck={false}
            onInput={(event) => {
              text.value = event.currentTarget.value;
            }}
          />
        </label>
        <button type="submit">Listen</button>
        <button
          type="button"
          onClick={() => {
            held.value = held.value === undefined ? watching.events.value : undefined;
          }}
        >
          {held.value === undefined ? 'Hold' : 'Go on'}
        </button>
      </form>
      <ConnectionState connection={watching.connection.value} />
      {watching.isIncomplete.value && (
        <p class="trouble">Events may have been missed: history was compacted before the connection was back.</p>
      )}
      {watching.wentBackTo.value !== undefined && (
        <p class="trouble">
          The cluster has gone back to revision {watching.wentBackTo.value}: it was restored, or made anew. Events that
          were heard before may be undone.
        </p>
      )}
      {events.length === 0 && <p class="hint">Nothing has happened yet.</p>}
      <ol class="rows events">
        {events.map((event) => (
          <li key={event.number}>
            <a href={formatPlace(placeOf(event))}>
              <span class={`kind ${event.type}`}>{event.type === 'put' ? 'put' : 'deleted'}</span>
              <span class="name">{readable(event.key)}</span>
              <span class="name said">
                {readable(event.value)}
                {event.isCut ? '…' : ''}
              </span>
              <span class="more">revision {event.revision}</span>
            </a>
          </li>
        ))}
      </ol>
      {(events[0]?.number ?? 0) > EVENTS_MAX && <p class="hint">Only the latest {EVENTS_MAX} are kept here.</p>}
    </section>
  );
}

/** A deleted key as it was last. */
function placeOf({ key, type, revision }: SeenEvent): Place {
  const place: Place = { view: 'keys', under: key.slice(0, key.lastIndexOf('/') + 1), open: key };
  return type === 'put' ? place : { ...place, revision: revision - 1 };
}

function ConnectionState({ connection }: { readonly connection: Connection }): JSX.Element {
  const since = connection.since.toLocaleTimeString();
  const words = {
    connecting: 'Connecting…',
    listening: `Listening since ${since}.`,
    broken: `Not listening since ${since}: ${connection.reason}. It is tried again, and what was missed is fetched then.`,
  };
  return (
    <p class={`connection ${connection.kind}`} role="status">
      {words[connection.kind]}
    </p>
  );
}
