import { Instant } from '@quorate/patterns/base';
import { expect, test } from 'vitest';
import { LeaderContact } from './leader-contact.ts';

/**
 * Connects at time 0. Each call starts at the given time, takes 10 ms, and returns the last known contact with the
 * leader.
 */
function session() {
  let now = 0;
  const hearing = new LeaderContact({ clock: { monotonic: () => Instant.of(now) }, reportMs: 1000 });
  const timed = (at: number, begin: () => () => void): number => {
    now = at;
    const end = begin();
    now += 10;
    end();
    return now - hearing.renewalLagMs;
  };
  const connect = (at: number): number => timed(at, () => hearing.connects());
  connect(0);
  return {
    connect,
    sync: (at: number): number => timed(at, () => hearing.asks(true)),
    read: (at: number): number => timed(at, () => hearing.asks(false)),
  };
}

test('a request counts once a later one has reached the leader, after the follower was pinged', () => {
  const { sync, read } = session();
  expect([sync(2000), sync(3005), read(3500), sync(3600), sync(5000)]).toEqual([0, 0, 0, 2000, 3600]);
});

test('a busy session is known to the leader as of the previous ping', () => {
  const { sync, read } = session();
  for (let at = 10; at < 10_000; at += 10) read(at);
  expect(10_000 - sync(10_000)).toBeLessThan(1100);
});

test('a new connection counts immediately', () => {
  const { sync, connect } = session();
  expect([sync(500), connect(600), sync(3000)]).toEqual([0, 600, 600]);
});
