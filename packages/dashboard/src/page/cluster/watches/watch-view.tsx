import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import { type Key, parseTypedKey, readable } from '../calls/key.ts';
import { Field } from '../form.tsx';
import { List } from '../list.tsx';
import { formatRoute, type Route, routeToKey } from '../route.ts';
import { type Connection, EVENTS_MAX, PrefixWatch, type SeenEvent } from './prefix-watch.ts';

/** The last watch rests while another page is open, so that the back button finds its events. */
let last: { readonly under: Key; readonly watch: PrefixWatch } | undefined;

function watchOf(under: Key): PrefixWatch {
  if (last?.under === under) return last.watch;
  last?.watch[Symbol.dispose]();
  last = { under, watch: new PrefixWatch(under) };
  void last.watch.run();
  return last.watch;
}

/** Shows puts and deletions as they happen. */
export function WatchView({ route }: { readonly route: Route }): JSX.Element {
  const { under } = route;
  const watching = useMemo(() => watchOf(under), [under]);
  useEffect(() => {
    const follow = (): void => (document.hidden ? watching.rest() : watching.wake());
    document.addEventListener('visibilitychange', follow);
    follow();
    return () => {
      document.removeEventListener('visibilitychange', follow);
      watching.rest();
    };
  }, [watching]);
  /** The frozen list while the view is paused. The watch keeps running. */
  const held = useSignal<readonly SeenEvent[] | undefined>(undefined);
  const events = held.value ?? watching.events.value;
  const text = useSignal(readable(under));
  return (
    <section class="card" aria-label="Events">
      <form
        class="search events-of"
        onSubmit={(event) => {
          event.preventDefault();
          location.hash = formatRoute({ view: 'watch', under: parseTypedKey(text.value) });
        }}
      >
        <Field label="Key prefix" text={text} type="search" placeholder="all keys" />
        <button type="submit">Watch</button>
        <button
          type="button"
          onClick={() => {
            held.value = held.value === undefined ? watching.events.value : undefined;
          }}
        >
          {held.value === undefined ? 'Pause' : 'Resume'}
        </button>
      </form>
      <ConnectionState connection={watching.connection.value} />
      {watching.isIncomplete.value && (
        <p class="trouble">Events may be missing: the history was compacted while the watch was disconnected.</p>
      )}
      {watching.wentBackTo.value !== undefined && (
        <p class="trouble">
          The cluster went back to revision {watching.wentBackTo.value}, because it was restored or recreated. Earlier
          events in this list may no longer apply.
        </p>
      )}
      {events.length === 0 && watching.connection.value.kind !== 'denied' && <p class="hint">No events yet.</p>}
      {events.length > 0 && (
        <List class="events" columns={['Event', 'Key', 'Value', 'Revision']}>
          {events.map((event) => (
            <tr key={event.number}>
              <td class={event.type}>{event.type}</td>
              <th scope="row" class="name">
                <a href={formatRoute(routeOf(event))}>{readable(event.key)}</a>
              </th>
              <td class="name">
                {readable(event.value)}
                {event.isTruncated ? '…' : ''}
              </td>
              <td>{event.revision}</td>
            </tr>
          ))}
        </List>
      )}
      {(events[0]?.number ?? 0) > EVENTS_MAX && <p class="hint">Only the latest {EVENTS_MAX} events are shown.</p>}
    </section>
  );
}

/** Returns the route to the value that an event has written or deleted. */
function routeOf({ key, type, revision }: SeenEvent): Route {
  return { ...routeToKey(key), revision: type === 'put' ? revision : revision - 1 };
}

function ConnectionState({ connection }: { readonly connection: Connection }): JSX.Element {
  const since = connection.since.toLocaleTimeString();
  const words = {
    connecting: 'Connecting…',
    listening: `Watching since ${since}.`,
    broken: `Disconnected since ${since}: ${connection.reason}. The watch reconnects and fetches the missed events.`,
    denied: 'Your user may not read all keys with this prefix. Enter a prefix that one of your roles covers.',
  };
  return (
    <p class={`connection ${connection.kind}`} role="status">
      {words[connection.kind]}
    </p>
  );
}
