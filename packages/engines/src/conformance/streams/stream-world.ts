/** What the cases for event streams share. */
import type { StreamEntry, StreamEvent } from '../../features/stream/events.ts';
import type { StreamConsumeOptions } from '../../features/stream/options.ts';
import type { Stream } from '../../features/stream/stream.ts';
import type { StreamStore } from '../../ports/stream-store.ts';
import { sleep } from '../../runtime/async/time.ts';
import { randomId } from '../../runtime/random-id.ts';
import { expectCode, expectThat } from '../expect.ts';
import { type EngineCase, type EngineClient, type EngineSubject, withClients } from '../subject.ts';

export interface StreamWorld {
  readonly subject: EngineSubject;
  readonly client: EngineClient;
  readonly store: StreamStore<unknown>;
  /** A stream of four partitions that no other case uses. */
  readonly stream: Stream<string, unknown>;
  readonly name: string;
  until(what: string, condition: () => boolean | Promise<boolean>): Promise<void>;
}

/** On a backend without streams, the case only checks that `stream()` fails with `unsupported`. */
export const streamCase = (title: string, run: (world: StreamWorld) => Promise<void>): EngineCase => ({
  name: `stream: ${title}`,
  run: (subject) =>
    withClients(subject, 1, async (client) => {
      const { shared, link } = client;
      const { env, ttlMs } = subject;
      const store = shared.backend.streams;
      if (store === undefined) return expectCode(async () => shared.stream('x'), 'unsupported', 'stream()');
      const until: StreamWorld['until'] = async (what, condition) => {
        const deadline = env.clock.monotonic() + 20 * ttlMs;
        while (!(await condition())) {
          expectThat(env.clock.monotonic() < deadline, `timed out waiting for ${what}`);
          await sleep(env, 20);
        }
      };
      const name = `stream ${randomId(env)}`;
      try {
        await run({ subject, client, store, name, until, stream: shared.stream(name, { partitions: 4 }) });
      } finally {
        link.set('pass');
        await shared.close({ timeoutMs: 0 });
      }
    }),
});

export const QUICK: StreamConsumeOptions = { pollMs: 50, retryDelayMs: () => 1 };

/** The first character of each body is its key. */
export const entries = (...bodies: string[]): StreamEntry<string>[] => bodies.map((body) => ({ key: body[0]!, body }));

export async function bodiesOf(events: AsyncIterable<StreamEvent<string>>): Promise<string[]> {
  const bodies: string[] = [];
  for await (const { body } of events) bodies.push(body);
  return bodies;
}
