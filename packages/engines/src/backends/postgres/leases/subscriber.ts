/** The `subscriber` option: a connection of the application on which waiters are notified. */
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { EngineError, invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { stateOf } from '../../../runtime/process/shared-state.ts';
import { randomId } from '../../../runtime/random-id.ts';
import type { Warnings } from '../../../runtime/warnings.ts';
import { ReleaseSubscription, type Subscribe } from '../../support/leases/release-subscription.ts';
import { isUnconnected } from '../client.ts';
import { messageIn } from '../notifications.ts';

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

/** A subscription, and the channel on which it listens. */
export interface Listener {
  readonly subscription: ReleaseSubscription;
  readonly channel: string;
}

/**
 * Each subscriber has one channel of its own. So it receives only its own waiters' messages, and coordinators that come
 * and go leave a single listener on it.
 */
export function listenerOn(subscriber: PostgresSubscriber, env: EngineEnv, warnings: Warnings): Listener {
  const channel = `quorate_${randomId(env)}`;
  const subscribe = subscribeBy(subscriber, channel);
  return stateOf(subscriber, listenerOn, () => ({
    subscription: new ReleaseSubscription(subscribe, { clock: env.clock, warnings }),
    channel,
  }));
}

export function subscribeBy(subscriber: PostgresSubscriber, channel: string): Subscribe {
  const { listen } = (subscriber ?? {}) as Partial<PostgresJsSubscriber>;
  if (typeof listen === 'function')
    return (notify) => (subscriber as PostgresJsSubscriber).listen(channel, (payload) => notify(messageIn(payload)));
  if (typeof subscriber !== 'function') checkClient(subscriber, 'subscriber');
  return async (notify, ended) => {
    const client = typeof subscriber === 'function' ? await (subscriber as () => PgSubscriber)() : subscriber;
    checkClient(client, 'the result of subscriber()');
    // The listeners are added once, and report the end to the latest subscription.
    const latest = stateOf(client, channel, () => {
      const state = { ended };
      client.on('notification', ({ channel: from, payload }) => from === channel && notify(messageIn(payload ?? '')));
      const events = client as unknown as { on(event: 'end' | 'error', listener: () => void): unknown };
      events.on('end', () => state.ended());
      // Without a listener, this event would end the process. Waiters fall back to polling.
      events.on('error', () => state.ended());
      return state;
    });
    latest.ended = ended;
    // Connect only now, because an error can arrive in the same packet as the end of the login.
    if (client !== subscriber && isUnconnected(client)) await (client as unknown as Connectable).connect();
    await client.query(`listen ${channel}`);
  };
}

interface Connectable {
  connect(): Promise<unknown>;
}

/**
 * Takes ownership of the clients that a `subscriber` function creates. Each is ended when the next one replaces it, and
 * the last one on disposal. Returns undefined for other subscribers, which belong to the application.
 */
export function owning(
  subscriber: PostgresSubscriber | undefined,
): (Disposable & { connect: () => Promise<PgSubscriber> }) | undefined {
  if (typeof subscriber !== 'function' || 'listen' in subscriber) return undefined;
  let current: PgSubscriber | undefined;
  let isClosed = false;
  const replaceBy = (next: PgSubscriber | undefined): void => {
    if (current !== undefined && current !== next) void end(current).catch(() => {});
    current = next;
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

async function end(client: PgSubscriber): Promise<void> {
  const ends = client as { release?(destroy: true): void; end?(): Promise<void>; unref?(): void };
  // A pooled client is discarded, because it would keep listening.
  if (ends.release !== undefined) return ends.release(true);
  // `end` waits for the server to close the socket, which a firewall can prevent. `unref` may throw on a custom stream.
  await Promise.all([ends.end?.(), (async () => ends.unref?.())()]);
}

function checkClient(client: unknown, what: string): asserts client is PgSubscriber {
  const { query, on } = (client ?? {}) as Partial<PgSubscriber>;
  // A pool would run `listen` on an arbitrary connection, and would not forward its notifications.
  if (typeof query === 'function' && typeof on === 'function' && !('totalCount' in (client as object))) return;
  const known = 'a connected pg.Client, a function that creates one, or a postgres.js client';
  throw invalid(`${what} must be ${known}, not ${shown(client)}`);
}
