/** A signal to a whole group, as of Ctrl-C or systemd, comes twice where npm hands it on. */
const ECHO_MS = 500;

/** Tells of each time that somebody has asked this process to stop. */
export function onStopSignal(signals: readonly NodeJS.Signals[], told: () => void): void {
  let toldAt = Number.NEGATIVE_INFINITY;
  const hear = (): void => {
    if (performance.now() - toldAt < ECHO_MS) return;
    toldAt = performance.now();
    told();
  };
  for (const signal of signals) process.on(signal, hear);
}
