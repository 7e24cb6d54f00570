/** Gives a single-server client of `redis` what ioredis has in `reconnectOnError` and `socketTimeout`. */
import { messageOf } from '../runtime/errors/engine-error.ts';
import type { Module } from './access.ts';

/**
 * Reconnects when the server has become a replica, or has not responded for `silentMaxMs`. The client's own
 * `socketTimeout` does not detect that, because each write restarts it.
 */
export function followFailovers(client: Module, silentMaxMs: number): void {
  let unanswered = 0;
  const reconnect = async (): Promise<void> => {
    if (!client.isReady) return;
    client.destroy();
    await client.connect();
  };
  const silence = setTimeout(() => {
    if (unanswered > 0) reconnect().catch(() => {});
  }, silentMaxMs).unref();
  client.on('ready', () => silence.refresh());
  for (const method of ['eval', 'evalSha']) {
    const send = client[method].bind(client);
    client[method] = async (...args: unknown[]) => {
      if (unanswered++ === 0) silence.refresh();
      try {
        const response = await send(...args);
        silence.refresh();
        return response;
      } catch (error) {
        // An error reply starts with its code. The client's own errors say nothing about the server.
        if (/^[A-Z]+ /.test(messageOf(error))) silence.refresh();
        if (messageOf(error).includes('READONLY')) reconnect().catch(() => {});
        throw error;
      } finally {
        unanswered--;
      }
    };
  }
}
