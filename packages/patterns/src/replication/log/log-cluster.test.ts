import { describe, expect, test } from 'vitest';
import { seeded } from '../../testing/random.fixture.ts';
import { type Bug, LogCluster } from './log-cluster.fixture.ts';
import { ASYNC, broken, runAll, semi, sync } from './log-runs.fixture.ts';

describe('under crashes, partitions, message faults and destroyed disks', () => {
  test.each([
    ['semi-synchronous, 1 of 2 followers', semi(1), 3, 1],
    ['semi-synchronous, 2 of 4 followers', semi(2), 5, 2],
    ['semi-synchronous, 2 of 3 followers', semi(2), 4, 1],
    ['synchronous, 3 replicas, 2 at least', sync(2), 3, 1],
    ['synchronous, 5 replicas, 2 at least', sync(2), 5, 1],
  ] as const)(
    '%s: no acknowledged record is lost, reads are consistent and as fresh as claimed, and the logs converge',
    (_, mode, replicas, destroyedMax) => {
      const sum = runAll(15, { mode, replicas, destroyedMax });
      expect(sum.lost).toBe(0);
      expect(sum.acknowledged).toBeGreaterThan(150);
      expect(sum.failovers).toBeGreaterThan(50);
    },
  );
  test('asynchronous: nothing is lost if a failover waits for all replicas, but acknowledged records are if it does not', () => {
    const patient = runAll(12, { mode: ASYNC, replicas: 3, destroyedMax: 0 });
    expect([patient.lost, patient.acknowledged > 500]).toEqual([0, true]);
    const hasty = runAll(12, { mode: ASYNC, replicas: 3, destroyedMax: 0, lossAfterMs: 50 });
    expect(hasty.lost).toBeGreaterThan(50);
  });
  test('the other modes also lose records if lossAfterMs allows it, but the logs still converge', () => {
    for (const mode of [semi(1), sync(2)]) {
      const sum = runAll(20, { mode, replicas: 3, destroyedMax: 1, lossAfterMs: 20 });
      expect([mode.kind, sum.lost > 0]).toEqual([mode.kind, true]);
    }
  });
});

describe('between a replica’s position response and the choice of leader', () => {
  /** The failover controller cannot reach the old leader, which can reach one of the two replicas that responded. */
  function scenario(bug?: Bug): LogCluster {
    const options = { mode: semi(1), replicas: 3, random: seeded(1) };
    const cluster = new LogCluster(bug === undefined ? options : { ...options, bug });
    cluster.settle();
    const old = cluster.leader!;
    const [first] = cluster.machines.filter((one) => one !== old);
    cluster.cut(old.name, first!.name);
    cluster.failOver();
    cluster.lose(old.name);
    cluster.work();
    cluster.append(old);
    cluster.work();
    cluster.now += 300;
    while (cluster.deliverFar());
    cluster.tick();
    cluster.work();
    return cluster;
  }
  test('the old leader cannot acknowledge a record', () => {
    const cluster = scenario();
    const before = cluster.invariants.acknowledgedCount;
    cluster.settle();
    cluster.checkEqual();
    expect([before, cluster.invariants.acknowledgedCount]).toEqual([1, 2]);
  });
  test('it can, and the record is lost, if the response does not fence the replica', () =>
    expect(() => scenario('position-without-promise')).toThrow(/lacks 1 acknowledged/));
});

describe('each invariant detects its bug', () => {
  const found = (bug: Bug, invariant: string, seeds = 40, mode = semi(1)): void =>
    expect([...broken(seeds, { mode, replicas: 3, destroyedMax: 1, bug }, invariant)]).toContain(invariant);

  test('acknowledged: a follower that truncates to the high-water mark on restart loses records (KIP-101)', () => {
    found('truncate-to-mark', 'acknowledged');
    found('truncate-to-mark', 'acknowledged', 40, sync(2));
  });
  test('acknowledged: a disk that reports a write as durable too early', () =>
    found('persisted-before-disk', 'acknowledged'));
  test('acknowledged: a leader that acknowledges on append', () => found('acknowledge-on-append', 'acknowledged'));
  test('acknowledged: a failover that accepts a single response', () => found('too-few-answers', 'acknowledged'));
  test('acknowledged: a failover that chooses the longest log (Raft, section 5.4.2)', () =>
    found('longest-log', 'acknowledged', 60));
  test('acknowledged: a follower that counts before it has reached the beginning of the generation (KAFKA-7128)', () => {
    found('count-unsynced', 'acknowledged');
    found('count-unsynced', 'acknowledged', 40, sync(2));
  });
  test('agree: followers that expose unacknowledged records', () => found('show-everything', 'agree'));
  test('monotone: a follower that adopts the last mark received, even if lower', () =>
    found('mark-as-last-told', 'monotone'));
  test('one leader: a leader that resumes its generation after a crash', () => found('lead-twice', 'one leader'));
  test('matching: a follower whose log is not compared', () => found('hide-divergence', 'matching', 40, sync(2)));
  test('fresh: a follower that trusts an unconfirmed leader', () => found('believe-any-leader', 'fresh'));
  test('named: a leader that silently drops records that a follower needs', () => found('abandon-quietly', 'named'));
  test('live: followers that never report their position', () => found('never-held', 'live'));
});
