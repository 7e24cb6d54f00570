import { type Signal, signal } from '@preact/signals';

/** Counts the requests to load the open view again. */
export const reloads: Signal<number> = signal(0);

/** Opens a view. A browser ignores a fragment that it already shows, so that view is loaded again instead. */
export function navigate(hash: string): void {
  const before = location.hash;
  location.hash = hash;
  if (location.hash === before) reloads.value++;
}
