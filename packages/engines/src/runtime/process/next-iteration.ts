/** Schedules work for the next event-loop iteration, even if a test has faked the timers. */

/** Calls `callback` after timers and sockets have been served. Requires `MessageChannel`. */
export function onNextIteration(callback: () => void): void {
  const { Bun } = globalThis as { Bun?: { sleep(ms: number): Promise<void> } };
  if (Bun === undefined) viaMessage(callback);
  // Bun delivers many messages before it checks its timers. A test may have faked one of these two alternatives.
  else void Promise.race([Bun.sleep(1), new Promise(setImmediate)]).then(callback);
}

/** Resolves in a later event-loop iteration, whether or not fake timers are advanced. */
export async function nextIteration(): Promise<void> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  await new Promise<void>((resolve) => {
    timer = setTimeout(resolve, 1);
    if (typeof MessageChannel === 'function') onNextIteration(resolve);
  });
  clearTimeout(timer);
}

function viaMessage(callback: () => void): void {
  const { port1, port2 } = new MessageChannel();
  port1.addEventListener('message', () => {
    port1.close();
    callback();
  });
  port1.start();
  port2.postMessage(undefined);
}
