/** The URL fragment of a section's view, such as `#queues?queue=emails`. */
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

export function parseRoute(hash: string): Route {
  const [, section = '', query] = /^#([^?&]*)(?:\?(.*))?/s.exec(hash) ?? [];
  return { section, params: Object.fromEntries(new URLSearchParams(query)) };
}
