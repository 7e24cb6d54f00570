/**
 * The open view is kept in the URL fragment, such as `#queues?queue=emails`, so that links and the back button work.
 */
import { type Signal, signal } from '@preact/signals';
import type { Params } from '../../views.ts';

export interface Route {
  /** The id of the section. Empty for the first one. */
  readonly section: string;
  readonly params: Params;
}

export function formatRoute({ section, params }: Route): string {
  const query = String(new URLSearchParams(params));
  return query === '' ? `#${section}` : `#${section}?${query}`;
}

function parseRoute(hash: string): Route {
  const [, section = '', query] = /^#([^?]*)(?:\?(.*))?$/s.exec(hash) ?? [];
  return { section, params: Object.fromEntries(new URLSearchParams(query)) };
}

/** Returns a signal that tracks the page's URL fragment. */
export function currentRoute(): Signal<Route> {
  const route = signal(parseRoute(location.hash));
  addEventListener('hashchange', () => {
    route.value = parseRoute(location.hash);
  });
  return route;
}
