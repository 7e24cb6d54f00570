import { setTimeout as pause } from 'node:timers/promises';
import type { Coordinator, LockHandle } from '@quorate/engines';
import { TcpLink } from '@quorate/engines/conformance';
import { consul } from '@quorate/engines/consul';
import { etcd } from '@quorate/engines/etcd';
import { zookeeper } from '@quorate/engines/zookeeper';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  consulCluster,
  etcdCluster,
  type Member,
  type ServerCluster,
  zookeeperCluster,
} from '../../servers/clusters.fixture.ts';
import { consulProgram } from '../../servers/consul-server.fixture.ts';
import { program } from '../../servers/own-server.fixture.ts';
import { zookeeperClasses } from '../../servers/zookeeper-server.fixture.ts';

interface Kind {
  readonly name: string;
  readonly path: string | undefined;
  readonly from: string;
  start(path: string): Promise<ServerCluster>;
  open(endpoints: readonly string[]): Coordinator;
}

const kinds: readonly Kind[] = [
  {
    name: 'etcd',
    path: program('etcd'),
    from: 'Debian: etcd-server',
    start: etcdCluster,
    open: (endpoints) => etcd({ endpoints }),
  },
  {
    name: 'ZooKeeper',
    path: zookeeperClasses(),
    from: 'Debian: zookeeper',
    start: zookeeperCluster,
    open: (endpoints) => zookeeper({ endpoints, ttlMinMs: 1000 }),
  },
  {
    name: 'Consul',
    path: consulProgram(),
    from: 'conda-forge: consul',
    start: consulCluster,
    open: (endpoints) => consul({ endpoints, ttlMinMs: 1000 }),
  },
];
for (const { name, path, from } of kinds)
  if (path === undefined) console.log(`skipped: ${name} is not installed (${from})`);

/** Longer than a leader election among three servers takes. */
const TTL_MS = 8000;
/** The tests restart servers, so only one test at a time may use a cluster. */
const limit = { timeout: 300_000, concurrent: false };

describe.each(kinds.map((kind) => [kind.name, kind] as const))(
  '%s with three servers',
  // The tests mostly wait for elections and lease expiry.
  { concurrent: true },
  (_name, { path, start, open }) => {
    let cluster: ServerCluster | undefined;
    let links: TcpLink[] = [];
    beforeAll(async () => {
      if (path === undefined) return;
      cluster = await start(path);
      links = await Promise.all(cluster.members.map((member) => TcpLink.open(member)));
    });
    afterAll(async () => {
      await Promise.all(links.map((link) => link.close()));
      await cluster?.stop();
    });

    /** Opens one coordinator per server. Each tries a different server first. */
    function processes(): Coordinator[] {
      const endpoints = links.map((link) => `127.0.0.1:${link.port}`);
      return endpoints.map((_, i) => open([...endpoints.slice(i), ...endpoints.slice(0, i)]));
    }

    test.skipIf(path === undefined)(
      'a lock with a holder and a waiter survives the loss of the leader, and a restart of all servers',
      limit,
      async () => {
        const [holder, waiting, other] = processes() as [Coordinator, Coordinator, Coordinator];
        const options = { ttlMs: TTL_MS, timeoutMs: 60_000 };
        const held = await holder.lock('kept', options).acquire();
        let next: LockHandle<never> | undefined;
        const turn = waiting
          .lock('kept', options)
          .acquire()
          .then((taken) => {
            next = taken;
            return taken;
          });
        await pause(500);
        const leader = await cluster!.leader();
        await leader.kill();
        expect(await cluster!.leader()).not.toBe(leader);
        await pause(TTL_MS);
        // The holder keeps the lock, or is notified before the waiter acquires it.
        const isOneAtMost = (): boolean => held.signal.aborted || next === undefined;
        expect(isOneAtMost()).toBe(true);
        leader.begin();
        await cluster!.kill();
        await cluster!.begin();
        expect(isOneAtMost()).toBe(true);
        expect(held.signal.aborted || (await other.lock('kept', options).tryAcquire()) === undefined).toBe(true);
        await held.release();
        expect((await turn).token).toBeGreaterThan(held.token);
        await next!.release();
        await closed(holder, waiting, other);
      },
    );

    test.skipIf(path === undefined)(
      'under faults, a lock has at most one holder, tokens increase, and every process gets a turn',
      limit,
      async () => {
        const all = processes();
        const options = { ttlMs: TTL_MS, timeoutMs: 60_000 };
        const ended = new WeakSet<LockHandle<never>>();
        const turns = all.map(() => 0);
        const faults: string[] = [];
        let last: LockHandle<never> | undefined;
        let isOver = false;
        const working = all.map(async (shared, i) => {
          while (!isOver) {
            const work = async (held: LockHandle<never>): Promise<void> => {
              if (last !== undefined && !ended.has(last) && !last.signal.aborted)
                faults.push(`${held.token}: not alone`);
              if (last !== undefined && held.token <= last.token) faults.push(`${held.token} after ${last.token}`);
              last = held;
              await pause(20);
              ended.add(held);
              turns[i]! += 1;
            };
            // A lock that could not be released expires.
            await shared
              .lock('shared', options)
              .run(work)
              .catch((error) => error.retryable || faults.push(String(error)));
          }
        });
        const everybody = async (): Promise<void> => {
          const before = [...turns];
          while (turns.some((count, i) => count === before[i])) await pause(20);
        };
        await everybody();
        for (const mode of ['swallow', 'cut', 'hold'] as const) {
          for (const link of links) link.set(mode);
          await pause(500);
          for (const link of links) link.set('pass');
          await everybody();
        }
        const leader = await cluster!.leader();
        await leader.kill();
        await everybody();
        leader.begin();
        await everybody();
        await cluster!.kill();
        await cluster!.begin();
        await everybody();
        isOver = true;
        await Promise.all(working);
        expect(faults).toEqual([]);
        await closed(...all);
      },
    );
  },
);

test.skipIf(zookeeperClasses() === undefined)(
  'on ZooKeeper, holders whose follower dies before forwarding their heartbeats are notified before their locks are granted again',
  limit,
  async () => {
    const cluster = await zookeeperCluster(zookeeperClasses()!);
    onTestFinished(() => cluster.stop());
    const leader = await cluster.leader();
    const follower = cluster.members.find((member) => member !== leader)!;
    const at = ({ port }: Member): Coordinator => zookeeper({ endpoints: [`127.0.0.1:${port}`], ttlMinMs: 1000 });
    const [holder, other] = [at(follower), at(leader)];
    const options = { ttlMs: TTL_MS, timeoutMs: 60_000 };
    await holder.lock('before', options).run(() => {});
    // Wait until the leader is about to expire that session.
    await pause(0.75 * TTL_MS);
    const held = await holder.lock('late', options).acquire();
    await follower.kill();
    expect(await other.lock('late', options).run(() => held.signal.aborted)).toBe(true);
    await closed(holder, other);
  },
);

const closed = (...all: Coordinator[]): Promise<unknown> => Promise.all(all.map((shared) => shared.close()));
