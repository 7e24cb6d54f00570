/** Remembers the URL fragment of this tab's last simulation run, so that the navigation returns to that run. */
const KEY = 'quorate-run';

export function keepRun(hash: string): void {
  try {
    sessionStorage.setItem(KEY, hash);
  } catch {
    // Without session storage, the simulation starts a new run.
  }
}

export function lastRun(): string {
  try {
    return sessionStorage.getItem(KEY) ?? '';
  } catch {
    return '';
  }
}
