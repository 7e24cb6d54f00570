import { type Signal, signal } from '@preact/signals';

const KEY = 'learn';

/** The ids of the experiments whose result the user has seen. Kept in local storage, if it is available. */
export const tried: Signal<readonly string[]> = signal(read());

export function haveTried(id: string): void {
  if (tried.value.includes(id)) return;
  tried.value = [...tried.value, id];
  try {
    localStorage.setItem(KEY, tried.value.join());
  } catch {}
}

function read(): readonly string[] {
  try {
    return localStorage.getItem(KEY)?.split(',') ?? [];
  } catch {
    return [];
  }
}
