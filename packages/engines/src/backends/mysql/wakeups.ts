import { after, repeat } from '@quorate/env/async';
import { Notifier } from '../../runtime/async/notifier.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { randomId } from '../../runtime/random-id.ts';
import type { LeaseConnection } from '../sql/lease-connection.ts';
import type { MysqlClient } from './client.ts';

/** A listener renews its hold on the reserved connection at this interval. It lasts three times as long. */
const HOLD_MS = 30_000;
/** The commit of the application's transaction cannot be observed, so listeners are woken after this delay. */
const AFTER_TRANSACTION_MS = 20;

/** MySQL has no notifications, so this wakes only the listeners of this coordinator. */
export class LocalWakeups {
  readonly #env: EngineEnv;
  readonly #connection: LeaseConnection<MysqlClient>;
  readonly #notifier = new Notifier();
  readonly #scheduled = new Set<string>();

  constructor(env: EngineEnv, connection: LeaseConnection<MysqlClient>) {
    this.#env = env;
    this.#connection = connection;
  }

  notify(name: string): void {
    this.#notifier.notify(name);
  }

  notifyAfterTransaction(name: string): void {
    if (this.#scheduled.has(name)) return;
    this.#scheduled.add(name);
    after(this.#env, AFTER_TRANSACTION_MS, () => {
      this.#scheduled.delete(name);
      this.notify(name);
    });
  }

  /** Also keeps the pool's reserved connection, so that handlers cannot starve the renewal of their own claims. */
  listen(name: string, signal: AbortSignal): AsyncIterable<void> {
    const id = randomId(this.#env);
    const hold = (): void => void this.#connection.hold(id, 3 * HOLD_MS);
    hold();
    void repeat(this.#env, HOLD_MS, hold, signal).then(() => this.#connection.drop(id));
    return this.#notifier.listen(name, signal);
  }
}
