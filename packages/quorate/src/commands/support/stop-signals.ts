/** Signals within this window count as one. A signal to the process group arrives twice when npm also forwards it. */
const ECHO_MS = 500;

/** Calls `told` each time the process is asked to stop. */
export function onStopSignal(signals: readonly NodeJS.Signals[], told: () => void): void {
  let toldAt = Number.NEGATIVE_INFINITY;
  const hear = (): void => {
    if (performance.now() - toldAt < ECHO_MS) return;
    toldAt = performance.now();
    told();
  };
  for (const signal of signals) process.on(signal, hear);
}
