import type { Socket } from 'node:net';

/** Copies bytes in both directions. The end of one direction is passed on, and an abrupt close ends both. */
export function tunnel(client: Socket, upstream: Socket): void {
  for (const [from, to] of [
    [client, upstream],
    [upstream, client],
  ] as const) {
    from.allowHalfOpen = true;
    const onClose = (): void => (from.readableEnded ? to.destroySoon() : void to.destroy());
    if (from.destroyed) onClose();
    from.setTimeout(0).once('close', onClose).pipe(to);
  }
}
