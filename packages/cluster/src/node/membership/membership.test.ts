import { describe, expect, test } from 'vitest';
import type { Client, MemberStatus } from '../../client/index.ts';
import { learnerNameAt } from '../../protocol/learner-name.ts';
import { type App, addressOf, type ClusterOptions, SimCluster } from '../cluster.fixture.ts';

const scenario = (
  name: string,
  run: (app: App, client: Client, cluster: SimCluster) => Promise<void>,
  options: ClusterOptions = {},
): void => {
  test(name, async () => {
    const cluster = new SimCluster(options);
    await cluster.run(async (app) => {
      const client = await app.connect({ timeoutMs: 20_000 });
      await run(app, client, cluster);
    });
  });
};

const idOf = (members: readonly MemberStatus[], name: string): number => members.find((m) => m.name === name)!.id;
const JOIN = { join: ['a', 'b', 'c'].map(addressOf), initialCluster: {} };

const HALF_ADDED = 4711;

/** Creates the orphaned record that remains if the leader fails between the record and the configuration change. */
async function halfAdd(cluster: SimCluster, name: string): Promise<void> {
  const { core } = cluster.running.get(cluster.leader!)!;
  const member = { id: HALF_ADDED, name, peerAddress: addressOf(name), clientUrls: [] };
  await cluster.world.node(cluster.leader!).call(() => core.write({ kind: 'member-put', member }));
}

/** Waits until exactly the named members are voters. */
async function untilVoters(app: App, client: Client, names: readonly string[]): Promise<void> {
  let members: readonly MemberStatus[] = [];
  for (let tries = 0; tries < 400; tries++) {
    members = await client.cluster.members();
    const voters = members.filter(({ isLearner }) => !isLearner).map(({ name }) => name);
    if (voters.sort().join() === [...names].sort().join() && members.length === names.length) return;
    await app.sleep(50);
  }
  throw new Error(`members are ${JSON.stringify(members)}`);
}

describe('the founders', () => {
  scenario('know each other by name and address', async (app, client) => {
    await untilVoters(app, client, ['a', 'b', 'c']);
    const members = await client.cluster.members();
    expect(members.map(({ peerAddress }) => peerAddress).sort()).toEqual(['a', 'b', 'c'].map(addressOf));
  });
});

describe('a node that joins', () => {
  scenario('is added as a learner, catches up, and votes', async (app, client, cluster) => {
    for (let i = 0; i < 50; i++) await client.put(`k${i}`, 'v');
    cluster.start('d', JOIN);
    await untilVoters(app, client, ['a', 'b', 'c', 'd']);
    // With d, the majority is three of four, so d must take part.
    cluster.world.node('a').kill();
    await client.put('with', 'd');
    const joined = cluster.running.get('d')!;
    await app.until(() => joined.status.raft.appliedIndex > 50);
    expect(joined.status.revision).toBeGreaterThan(50);
  });

  scenario(
    'is discovered by an idle client that connected earlier',
    async (app, client, cluster) => {
      const operator = await app.connect();
      for (const name of ['b', 'c']) cluster.start(name, { join: [addressOf('a')], initialCluster: {} });
      await untilVoters(app, operator, ['a', 'b', 'c']);
      await app.sleep(10_100);
      cluster.world.node('a').kill();
      await client.put('without', 'a');
      expect(['b', 'c']).toContain(client.server?.host);
    },
    { nodes: 1 },
  );

  scenario('uses the member entry that an operator added for it', async (app, client, cluster) => {
    const added = await client.cluster.addMember({ name: 'd', peerAddress: addressOf('d'), clientUrls: [] });
    expect(added.isLearner).toBe(true);
    cluster.start('d', JOIN);
    await untilVoters(app, client, ['a', 'b', 'c', 'd']);
    expect(cluster.running.get('d')!.status.memberId).toBe(added.id);
  });

  scenario('stays a learner if configured to', async (app, client, cluster) => {
    cluster.start('d', { ...JOIN, joinAs: 'learner' });
    await app.until(() => (cluster.running.get('d')?.status.raft.appliedIndex ?? 0) > 3);
    await app.sleep(2000);
    expect((await client.cluster.members()).find(({ name }) => name === 'd')).toMatchObject({ isLearner: true });
  });

  scenario('stays a learner until promoted, if added as one through the etcd API', async (app, client, cluster) => {
    const place = { name: learnerNameAt(addressOf('d')), peerAddress: addressOf('d'), clientUrls: [] };
    const { id } = await client.cluster.addMember(place, { learner: true });
    const isLearner = async () => (await client.cluster.members()).find((member) => member.id === id)!.isLearner;
    cluster.start('d', JOIN);
    await app.until(() => (cluster.running.get('d')?.status.raft.appliedIndex ?? 0) > 3);
    await app.sleep(2000);
    expect(await isLearner()).toBe(true);
    cluster.world.node('d').kill();
    cluster.running.delete('d');
    cluster.start('d', JOIN);
    await app.until(() => cluster.running.get('d')?.status.raft.leader !== undefined);
    await app.sleep(2000);
    expect(await isLearner()).toBe(true);
    await client.cluster.promoteMember(id);
    await untilVoters(app, client, ['a', 'b', 'c', 'd']);
  });

  scenario('succeeds after an interrupted earlier attempt', async (app, client, cluster) => {
    await untilVoters(app, client, ['a', 'b', 'c']);
    await halfAdd(cluster, 'd');
    cluster.start('d', JOIN);
    await untilVoters(app, client, ['a', 'b', 'c', 'd']);
    expect(cluster.running.get('d')!.status.memberId).not.toBe(HALF_ADDED);
  });

  scenario('finds its cluster again after all nodes restart', async (app, client, cluster) => {
    cluster.start('d', JOIN);
    await untilVoters(app, client, ['a', 'b', 'c', 'd']);
    await app.sleep(500);
    for (const name of ['a', 'b', 'c', 'd']) cluster.world.node(name).crash();
    await app.sleep(100);
    for (const name of ['b', 'c', 'd']) cluster.world.node(name).start();
    await client.put('again', '1');
  });
});

describe('an initialCluster that was updated after founding', () => {
  const moved = 'elsewhere:7410';

  scenario('is accepted by founders and by members that joined', async (app, client, cluster) => {
    cluster.start('d', JOIN);
    await untilVoters(app, client, ['a', 'b', 'c', 'd']);
    await client.put('before', '1');
    await app.sleep(500);
    const initialCluster = { ...cluster.founders, d: addressOf('d') };
    const ids = new Map([...cluster.running].map(([name, node]) => [name, node.status.memberId]));
    for (const name of ids.keys()) cluster.world.node(name).kill();
    cluster.running.clear();
    for (const name of ['a', 'b', 'd']) cluster.start(name, { initialCluster });
    expect((await client.get('before'))?.version).toBe(1);
    for (const [name, node] of cluster.running) expect(node.status.memberId).toBe(ids.get(name));
  });

  scenario('is accepted by a member that joined under a founder’s name', async (app, client, cluster) => {
    await untilVoters(app, client, ['a', 'b', 'c']);
    const [name] = cluster.others(cluster.leader) as [string];
    const node = cluster.world.node(name);
    node.kill();
    await client.cluster.removeMember(cluster.running.get(name)!.status.memberId);
    node.wipeDisk();
    cluster.running.delete(name);
    cluster.start(name, { ...JOIN, join: cluster.others(name).map(addressOf) });
    await untilVoters(app, client, ['a', 'b', 'c']);
    await app.sleep(500);
    const { memberId } = cluster.running.get(name)!.status;
    node.kill();
    cluster.running.delete(name);
    cluster.start(name, { initialCluster: cluster.founders });
    await app.until(() => cluster.running.get(name)?.status.raft.leader !== undefined);
    expect(cluster.running.get(name)!.status.memberId).toBe(memberId);
  });

  scenario('may list a founder at a new address', async (app, client, cluster) => {
    await untilVoters(app, client, ['a', 'b', 'c']);
    await app.sleep(500);
    const [first, second] = cluster.others(cluster.leader);
    cluster.world.node(first!).kill();
    cluster.running.delete(first!);
    cluster.start(first!, { initialCluster: { ...cluster.founders, [second!]: moved } });
    await app.until(() => cluster.running.get(first!)?.status.raft.leader !== undefined);
    await untilVoters(app, client, ['a', 'b', 'c']);
  });

  scenario(
    'does not let a member use another member’s directory',
    async (app, client, cluster) => {
      await untilVoters(app, client, ['a', 'b', 'c']);
      await app.sleep(500);
      cluster.world.node('a').kill();
      cluster.start('a', { name: 'b', initialCluster: { ...cluster.founders, d: addressOf('d') } });
      await app.until(() => cluster.world.failures.length > 0);
      expect(String(cluster.world.failures[0]!.error)).toMatch(/set the initialCluster .* it was founded with/);
    },
    { onProcessError: 'exit' },
  );
});

describe('a node added without a name by an etcd client', () => {
  for (const learner of [true, false]) {
    scenario(`uses the member entry for its address (learner: ${learner})`, async (app, client, cluster) => {
      await untilVoters(app, client, ['a', 'b', 'c']);
      await client.cluster.addMember({ name: '', peerAddress: addressOf('e'), clientUrls: [] });
      await client.cluster.addMember({ name: '', peerAddress: addressOf('d'), clientUrls: [] }, { learner });
      cluster.start('d', JOIN);
      cluster.start('e', JOIN);
      await untilVoters(app, client, ['a', 'b', 'c', 'd', 'e']);
    });
  }
});

describe('a member', () => {
  scenario('that was removed is no longer contacted, and can be replaced', async (app, client, cluster) => {
    await untilVoters(app, client, ['a', 'b', 'c']);
    const victim = cluster.others(cluster.leader)[0]!;
    cluster.world.node(victim).kill();
    await client.cluster.removeMember(idOf(await client.cluster.members(), victim));
    cluster.world.node(victim).wipeDisk();
    cluster.start(victim, { initialCluster: {}, join: cluster.others(victim).map(addressOf) });
    await untilVoters(app, client, ['a', 'b', 'c']);
    await client.put('after', '1');
  });

  scenario(
    'that returns with an empty disk is rejected, because it has lost its votes',
    async (app, client, cluster) => {
      await untilVoters(app, client, ['a', 'b', 'c']);
      await client.put('a', '1');
      const victim = cluster.others(cluster.leader)[0]!;
      cluster.world.node(victim).kill();
      cluster.world.node(victim).wipeDisk();
      cluster.start(victim, { initialCluster: {}, join: cluster.others(victim).map(addressOf) });
      await app.until(() => cluster.world.failures.length > 0);
      expect(String(cluster.world.failures[0]!.error)).toMatch(
        /has already replicated data, but this data directory is empty/,
      );
    },
    { onProcessError: 'exit' },
  );

  scenario(
    'that returns with an empty disk is rejected, even if it first reaches no leader',
    async (app, client, cluster) => {
      await untilVoters(app, client, ['a', 'b', 'c']);
      await client.put('a', '1');
      const [victim] = cluster.others(cluster.leader);
      const before = cluster.running.get(victim!);
      cluster.world.node(victim!).kill();
      cluster.world.node(victim!).wipeDisk();
      const cut = cluster.world.net.partition([victim!], [cluster.leader!]);
      cluster.start(victim!, { initialCluster: {}, join: cluster.others(victim).map(addressOf) });
      await app.sleep(5000);
      expect(cluster.running.get(victim!)).toBe(before);
      cut[Symbol.dispose]();
      await app.until(() => cluster.world.failures.length > 0);
      expect(String(cluster.world.failures[0]!.error)).toMatch(
        /has already replicated data, but this data directory is empty/,
      );
    },
    { onProcessError: 'exit' },
  );

  scenario(
    'that returns with an empty disk gets a new id if the current leader has never heard from it',
    async (app, client, cluster) => {
      await untilVoters(app, client, ['a', 'b', 'c']);
      const [victim, heir] = cluster.others(cluster.leader);
      const old = cluster.running.get(victim!)!.status.memberId;
      cluster.world.node(victim!).kill();
      cluster.world.node(victim!).wipeDisk();
      await client.cluster.moveLeader(idOf(await client.cluster.members(), heir!));
      await client.put('a', '1');
      cluster.start(victim!, { initialCluster: {}, join: cluster.others(victim).map(addressOf) });
      await app.until(() => cluster.running.get(victim!)!.status.memberId !== old);
      await untilVoters(app, client, ['a', 'b', 'c']);
    },
  );

  scenario('whose addition was interrupted is not a voter', async (app, client, cluster) => {
    await untilVoters(app, client, ['a', 'b', 'c']);
    await halfAdd(cluster, 'd');
    expect((await client.cluster.members()).find(({ name }) => name === 'd')).toMatchObject({ isLearner: true });
  });

  scenario('that leads transfers leadership before it is removed', async (app, client, cluster) => {
    await untilVoters(app, client, ['a', 'b', 'c']);
    const old = cluster.leader!;
    await client.cluster.removeMember(idOf(await client.cluster.members(), old));
    await client.put('after', '1');
    await untilVoters(app, client, cluster.others(old));
    expect(cluster.leader).not.toBe(old);
  });

  scenario('that was removed detects and reports it, and does not disrupt the others', async (app, client, cluster) => {
    await untilVoters(app, client, ['a', 'b', 'c']);
    const victim = cluster.others(cluster.leader)[0]!;
    const node = cluster.running.get(victim)!;
    let told = 0;
    void node.removed.then(() => {
      told += 1;
    });
    const { term } = cluster.running.get(cluster.leader!)!.status.raft;
    const own = await node.client({ timeoutMs: 20_000 });
    await client.cluster.removeMember(idOf(await client.cluster.members(), victim));
    await app.until(() => told === 1, 5000);
    // Its client has discovered the other members and continues with them.
    await own.put('by its client', '1');
    await own.close();
    expect(node.status.removed).toBe(true);
    await app.sleep(5000);
    expect(cluster.running.get(cluster.leader!)!.status.raft.term).toBe(term);
    for (const name of cluster.others(victim)) expect(cluster.running.get(name)!.status.removed).toBe(false);
  });

  scenario('that was removed while down detects it at startup', async (app, client, cluster) => {
    await untilVoters(app, client, ['a', 'b', 'c']);
    const victim = cluster.others(cluster.leader)[0]!;
    cluster.world.node(victim).crash();
    await client.cluster.removeMember(idOf(await client.cluster.members(), victim));
    const before = cluster.running.get(victim);
    cluster.world.node(victim).start();
    await app.until(() => cluster.running.get(victim) !== before);
    await app.until(() => cluster.running.get(victim)!.status.removed === true, 5000);
  });

  scenario('that is only partitioned does not consider itself removed', async (app, client, cluster) => {
    await untilVoters(app, client, ['a', 'b', 'c']);
    const [alone, other] = cluster.others(cluster.leader);
    const leader = cluster.leader!;
    // It reaches one follower, but not the leader.
    cluster.world.net.partition([alone!], [leader]);
    await app.sleep(20_000);
    expect(cluster.running.get(alone!)!.status.removed).toBe(false);
    cluster.world.node(other!).kill();
    cluster.world.node(leader).kill();
    await app.sleep(20_000);
    expect(cluster.running.get(alone!)!.status.removed).toBe(false);
  });

  scenario('can be made leader', async (app, client, cluster) => {
    await untilVoters(app, client, ['a', 'b', 'c']);
    for (const name of cluster.names) {
      await client.cluster.moveLeader(idOf(await client.cluster.members(), name));
      await app.until(() => cluster.leader === name);
      await client.put('led by', name);
    }
    await expect(client.cluster.moveLeader(12345)).rejects.toMatchObject({ code: 'bad-leader-transferee' });
  });

  scenario('can be renamed, but not to a name in use', async (app, client) => {
    await untilVoters(app, client, ['a', 'b', 'c']);
    const { isLearner: _, ...member } = (await client.cluster.members())[0]!;
    await client.cluster.updateMember({ ...member, clientUrls: ['http://x:1'] });
    expect((await client.cluster.members())[0]).toMatchObject({ clientUrls: ['http://x:1'] });
    const other = (await client.cluster.members())[1]!;
    await expect(client.cluster.updateMember({ ...member, name: other.name })).rejects.toMatchObject({
      code: 'member-exists',
    });
  });
});

describe('a membership change is rejected', () => {
  scenario('when the name or the address is in use', async (app, client) => {
    await untilVoters(app, client, ['a', 'b', 'c']);
    const taken = { name: 'a', peerAddress: addressOf('z'), clientUrls: [] };
    await expect(client.cluster.addMember(taken)).rejects.toMatchObject({ code: 'member-exists' });
    const same = { name: 'z', peerAddress: addressOf('a'), clientUrls: [] };
    await expect(client.cluster.addMember(same)).rejects.toMatchObject({ code: 'member-exists' });
  });

  scenario('when the learner has not caught up', async (_app, client) => {
    const { id } = await client.cluster.addMember({ name: 'd', peerAddress: addressOf('d'), clientUrls: [] });
    await expect(client.cluster.promoteMember(id)).rejects.toMatchObject({
      code: 'learner-not-ready',
      retryable: true,
    });
  });

  scenario('when the member does not exist or is already a voter', async (app, client) => {
    await untilVoters(app, client, ['a', 'b', 'c']);
    await expect(client.cluster.promoteMember(12345)).rejects.toMatchObject({ code: 'member-not-found' });
    await expect(client.cluster.removeMember(12345)).rejects.toMatchObject({ code: 'member-not-found' });
    const [first] = await client.cluster.members();
    await expect(client.cluster.promoteMember(first!.id)).rejects.toMatchObject({ code: 'member-not-learner' });
  });

  scenario('when the remaining members would have no majority', async (app, client, cluster) => {
    await untilVoters(app, client, ['a', 'b', 'c']);
    const [dead, alive] = cluster.others(cluster.leader);
    cluster.world.node(dead!).kill();
    await app.sleep(3000);
    const members = await client.cluster.members();
    await expect(client.cluster.removeMember(idOf(members, alive!))).rejects.toMatchObject({
      code: 'unhealthy-cluster',
    });
    await client.cluster.removeMember(idOf(members, dead!));
    await client.put('after', '1');
  });
});

test('a node that joined with an unreachable address takes part once it is restarted with the right one', async () => {
  const cluster = new SimCluster({ nodes: 1 });
  await cluster.untilLeader();
  await cluster.run(async (app) => {
    cluster.start('d', { join: [addressOf('a')], advertise: 'd:9' });
    await app.until(() => cluster.running.has('d'));
    await app.sleep(1000);
    cluster.world.node('d').kill();
    cluster.start('d', { join: [addressOf('a')], advertise: addressOf('d') });
    const joined = () => cluster.running.get('a')!.core.members.find(({ name }) => name === 'd');
    await app.until(() => joined()?.isLearner === false);
    expect(joined()?.peerAddress).toBe(addressOf('d'));
  });
});
