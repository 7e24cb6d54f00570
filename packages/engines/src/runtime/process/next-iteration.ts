/** The next turn of the event loop, also where a test fakes timers. Needs `MessageChannel`. */

/** Bun hears many messages before it looks at its timers. Of its two other ways, a test may have faked one. */
export function soon(call: () => void): void {
  const { Bun } = globalThis as { Bun?: { sleep(ms: number): Promise<void> } };
  if (Bun === undefined) byMessage(call);
  else void Promise.race([Bun.sleep(1), new Promise(setImmediate)]).then(call);
}

function byMessage(call: () => void): void {
  const { port1, port2 } = new MessageChannel();
  port1.addEventListener('message', () => {
    port1.close();
    call();
  });
  port1.start();
  port2.postMessage(undefined);
}
