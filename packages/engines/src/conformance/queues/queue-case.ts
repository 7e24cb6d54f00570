import type { Queue } from '../../features/queue/queue.ts';
import { randomId } from '../../runtime/random-id.ts';
import { expectCode } from '../expect.ts';
import { type EngineCase, type EngineClient, type EngineSubject, waitUntil, withClients } from '../subject.ts';

export interface QueueWorld {
  readonly subject: EngineSubject;
  readonly client: EngineClient;
  /** A queue that no other case uses. */
  readonly queue: Queue<string, unknown, unknown>;
  /** Waits for a condition, and fails the case if that takes too long. */
  until(what: string, condition: () => boolean | Promise<boolean>): Promise<void>;
}

/** Defines a case for queues. On a backend without them, it only checks that `queue()` fails with `unsupported`. */
export const queueCase = (name: string, run: (world: QueueWorld) => Promise<void>): EngineCase => ({
  name: `queue: ${name}`,
  run: (subject) =>
    withClients(subject, 1, async (client) => {
      const { shared, link } = client;
      const { env } = subject;
      if (shared.backend.queues === undefined)
        return expectCode(async () => shared.queue('x'), 'unsupported', 'queue() on a backend without queues');
      const until: QueueWorld['until'] = (what, condition) => waitUntil(subject, what, condition);
      try {
        await run({ subject, client, until, queue: shared.queue(`queue ${randomId(env)}`) });
      } finally {
        link.set('pass');
        await shared.close({ timeoutMs: 0 });
      }
    }),
});
