/** The connections over which waiters hear of their turn, by their shapes. */

import type { EngineEnv } from '../../../runtime/async/time.ts';
import { EngineError, invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { randomId } from '../../../runtime/random-id.ts';
import { type Subscribe, Turns } from '../../support/release-subscription.ts';
import { isUnconnected } from '../client.ts';

/** A connected `pg.Client` that is used for nothing else. */
export interface PgSubscriber {
  query(text: string): Promise<unknown>;
  on(event: 'notification', listener: (message: { channel: string; payload?: string | undefined }) => void): unknown;
}

/** A postgres.js client. It opens its own connection for listening, and reconnects if that is lost. */
export interface PostgresJsSubscriber {
  listen(channel: string, listener: (payload: string) => void): Promise<unknown>;
}

/** A connection for lock notifications, or a function that creates one. */
export type PostgresSubscriber =
  | PgSubscriber
  | PostgresJsSubscriber
  /**
   * Called for the first waiter, and again after the connection has ended. The client is connected if necessary.
   * `close()` ends it, or returns it to its pool.
   */
  | (() => PgSubscriber | Promise<PgSubscriber>);

type Connectable = PgSubscriber & { connect(): Promise<unknown> };

type Hearing = readonly [turns: Turns, channel: string];

const hearings = new WeakMap<PostgresSubscriber, Hearing>();

/** One channel for each subscriber: so none hears what is for another, and engines that come and go leave no more than one listener. */
export function turnsOn(subscriber: PostgresSubscriber, env: EngineEnv): Hearing {
  const channel = `quorate_${randomId(env)}`;
  const hearing = hearings.get(subscriber) ?? [new Turns(subscribeBy(subscriber, channel), env.clock), channel];
  hearings.set(subscriber, hearing);
  return hearing;
}

export function subscribeBy(subscriber: PostgresSubscriber, channel: string): Subscribe {
  const { listen } = (subscriber ?? {}) as Partial<PostgresJsSubscriber>;
  if (typeof listen === 'function') return (hear) => (subscriber as PostgresJsSubscriber).listen(channel, hear);
  if (typeof subscriber !== 'function') checkClient(subscriber, 'subscriber');
  /** Who is told of its end: whoever has subscribed over it last. */
  const heard = new WeakMap<PgSubscriber, () => void>();
  return async (hear, ended) => {
    const client = typeof subscriber === 'function' ? await (subscriber as () => PgSubscriber)() : subscriber;
    checkClient(client, 'the result of subscriber()');
    if (!heard.has(client)) {
      client.on('notification', ({ channel: from, payload }) => from === channel && hear(payload ?? ''));
      const events = client as unknown as { on(event: 'end' | 'error', listener: () => void): unknown };
      const tell = (): void => heard.get(client)?.();
      events.on('end', tell);
      // An event that nobody hears would end the process; those who wait ask now and then.
      events.on('error', tell);
    }
    heard.set(client, ended);
    // Only now: an error may come in one read with the end of the login.
    if (client !== subscriber && isUnconnected(client)) await (client as Connectable).connect();
    await client.query(`listen ${channel}`);
  };
}

/** Nobody else has what a function connects. So each is ended here: when the next one takes its place, and the last one when this is disposed of. */
export function owning(subscriber: PostgresSubscriber | undefined): (Disposable & { connect: Connect }) | undefined {
  if (typeof subscriber !== 'function' || 'listen' in subscriber) return undefined;
  let last: PgSubscriber | undefined;
  let isClosed = false;
  const replaceBy = (next: PgSubscriber | undefined): void => {
    if (last !== undefined && last !== next) void end(last).catch(() => {});
    last = next;
  };
  return {
    async connect() {
      const client = await subscriber();
      replaceBy(client);
      if (!isClosed) return client;
      replaceBy(undefined);
      throw new EngineError('closed', 'the coordinator is closing or has been closed');
    },
    [Symbol.dispose]() {
      isClosed = true;
      replaceBy(undefined);
    },
  };
}

type Connect = () => Promise<PgSubscriber>;

/** One of a pool would go on listening there: so that is told to throw it away. */
async function end(client: PgSubscriber): Promise<void> {
  const ends = client as { release?(destroy: true): void; end?(): Promise<void>; unref?(): void };
  if (ends.release !== undefined) return ends.release(true);
  // It waits for the server to hang up, which one behind a firewall never does. With a stream of the application's, `unref` may throw.
  await Promise.all([ends.end?.(), (async () => ends.unref?.())()]);
}

function checkClient(client: unknown, what: string): asserts client is PgSubscriber {
  const { query, on } = (client ?? {}) as Partial<PgSubscriber>;
  // A pool would listen on any of its connections, and forget it.
  if (typeof query === 'function' && typeof on === 'function' && !('totalCount' in (client as object))) return;
  const known = 'a connected pg.Client, a function that creates one, or a postgres.js client';
  throw invalid(`${what} must be ${known}, not ${shown(client)}`);
}
