import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { ReservedConnection } from './reserved-connection.ts';

test('a slow statement does not send renewals into the pipelines of a busy pool', () =>
  simulated(async (_shared, env) => {
    const checkout = (client: string) => ({ client, isReservable: client === 'reserved', failed() {}, release() {} });
    let reservations = 0;
    const connection = new ReservedConnection<string>(env, 'pool', {
      size: 4,
      isEnding: false,
      hasSpare: false,
      pipelines: true,
      // A backlog begins after the first reservation.
      reserve: () => (reservations++ === 0 ? Promise.resolve(checkout('reserved')) : new Promise(() => {})),
      borrow: () => sleep(env, 100).then(() => checkout('pipeline')),
    });
    connection.hold({}, 'lease', 10_000);
    const renew = () => connection.run('renewal', (client) => sleep(env, 900).then(() => client));
    await renew();
    expect(await Promise.all([renew(), renew(), renew()])).toEqual(['reserved', 'reserved', 'reserved']);
    connection.drop('lease');
  }));
