/** Signals within this window count as one. A signal to the process group arrives twice when npm also forwards it. */
const ECHO_MS = 500;

/** Calls `onStop` each time the process is asked to stop. */
export function onStopSignal(signals: readonly NodeJS.Signals[], onStop: () => void): void {
  let lastAt = Number.NEGATIVE_INFINITY;
  const onSignal = (): void => {
    if (performance.now() - lastAt < ECHO_MS) return;
    lastAt = performance.now();
    onStop();
  };
  for (const signal of signals) process.on(signal, onSignal);
}
