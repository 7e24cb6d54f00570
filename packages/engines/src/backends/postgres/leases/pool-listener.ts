/**
 * Listens on the reserved connection of a `pg.Pool`, so that waiters are notified without a `subscriber`.
 *
 * That needs a connection straight to the server, because a pooler in transaction mode would leave `listen` on a
 * session that other clients share.
 */
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { stateOf } from '../../../runtime/process/shared-state.ts';
import { randomId } from '../../../runtime/random-id.ts';
import type { LeaseConnection } from '../../sql/lease-connection.ts';
import { has } from '../../sql/pool.ts';
import type { Route } from '../../sql/reserved-connection.ts';
import { ReleaseSubscription } from '../../support/leases/release-subscription.ts';
import type { PgClient, PostgresClient } from '../client.ts';
import { leadsToServer, PgSession } from '../driver/pg-pool-adapter.ts';
import { messageIn } from '../notifications.ts';
import type { Listener } from './subscriber.ts';

type OnNotification = (message: { channel: string; payload?: string | undefined }) => void;

interface Connection extends PgClient {
  on(event: 'notification', listener: OnNotification): unknown;
  off(event: 'notification', listener: OnNotification): unknown;
}

export class PoolListener implements Listener {
  readonly subscription: ReleaseSubscription;
  readonly channel: string;
  /** Once a connection has led to a pooler, waiters only poll. */
  isBehindPooler = false;
  readonly #pool: PostgresClient;

  /** @param route Leads to the reserved connection, or to the pool itself if there is none. */
  constructor(env: EngineEnv, pool: PostgresClient, route: Route<PostgresClient>) {
    this.#pool = pool;
    this.channel = `quorate_${randomId(env)}`;
    const subscribe = async (notify: (attempt: string) => void, ended: () => void): Promise<void> => {
      const isListening = await route((connection) => this.#listen(connection as Connection, notify, ended));
      if (!isListening) throw new Error('no reserved connection leads straight to the server');
    };
    // The application has not asked for notifications, so their absence is not worth a warning.
    this.subscription = new ReleaseSubscription(subscribe, { clock: env.clock, warnings: { emit() {} } });
  }

  async #listen(connection: Connection, notify: (attempt: string) => void, ended: () => void): Promise<boolean> {
    if (connection === this.#pool) return false;
    const isDirect = await leadsToServer(connection);
    this.isBehindPooler ||= !isDirect;
    if (!isDirect) return false;
    const { channel } = this;
    const onNotification: OnNotification = (message) =>
      message.channel === channel && notify(messageIn(message.payload ?? ''));
    connection.on('notification', onNotification);
    stateOf(connection, PgSession).listening = {
      stop() {
        connection.off('notification', onNotification);
        ended();
        return `unlisten ${channel}`;
      },
    };
    await connection.query(`listen ${channel}`);
    return true;
  }
}

/** Returns the listener of a `pg.Pool`, unless the pool is too small or is known to lead to a pooler. */
export function usablePoolListener(
  env: EngineEnv,
  client: PostgresClient,
  connection: LeaseConnection<PostgresClient>,
): PoolListener | undefined {
  if (!connection.canReserve || !has(client, 'totalCount')) return undefined;
  const listener = stateOf(client, PoolListener, () => new PoolListener(env, client, connection.route('session')));
  return listener.isBehindPooler ? undefined : listener;
}
