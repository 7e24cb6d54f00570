import { NodeId } from '@quorate/patterns/consensus/raft';
import { describe, expect, test } from 'vitest';
import type { MemberRecord, WriteRequest } from '../../../protocol/requests.ts';
import { GroupError } from '../../../raft/errors.ts';
import type { GroupStatus, RaftGroup } from '../../../raft/types.ts';
import { Membership } from './membership.ts';

const record = (id: number, name: string): MemberRecord => ({
  id,
  name,
  peerAddress: `${name}:7410`,
  clientUrls: [],
});
const { id: _, ...NEWCOMER } = record(0, 'd');

/** A leader with two followers. Its writes and configuration changes apply immediately. */
class Leader {
  records: MemberRecord[] = [record(1, 'a'), record(2, 'b'), record(3, 'c')];
  voters: readonly NodeId[] = [1, 2, 3].map(NodeId.of);
  learners: readonly NodeId[] = [];
  /** Log entries that the leader has not applied yet. */
  unapplied: () => void = () => {};
  deposed = false;
  lastIndex = 40;
  /** The leader's view of its followers. */
  progress: GroupStatus['progress'] = [2, 3].map((id) => ({
    id: NodeId.of(id),
    matchIndex: 40,
    state: 'replicate',
    damaged: false,
  }));
  /** Runs while the leader waits. */
  meanwhile: () => void = () => {};
  readonly membership: Membership;

  constructor(self = 1) {
    this.membership = new Membership({
      group: this.#group(),
      self: NodeId.of(self),
      clusterId: 9,
      records: () => this.records,
      members: () => this.records,
      write: async (request) => this.#write(request),
      isReachable: () => true,
      pause: async () => this.meanwhile(),
      barrier: async () => this.unapplied(),
    });
  }

  #group(): RaftGroup {
    const leader = this;
    return {
      get status(): GroupStatus {
        const configuration = { voters: leader.voters, outgoing: [], learners: leader.learners, learnersNext: [] };
        return { configuration, lastIndex: leader.lastIndex, progress: leader.progress } as unknown as GroupStatus;
      },
      configure: async (voters: readonly NodeId[], learners: readonly NodeId[]) => {
        if (leader.deposed) throw new GroupError('leader-changed', 'leadership moved', 'unknown');
        Object.assign(leader, { voters, learners });
      },
    } as unknown as RaftGroup;
  }

  #write(request: WriteRequest): void {
    this.lastIndex += 1;
    if (request.kind === 'member-put') this.records = [...this.records, request.member];
    if (request.kind === 'member-remove') this.records = this.records.filter(({ id }) => id !== request.id);
  }
}

const named = ({ records }: Leader, name: string): number[] =>
  records.filter((each) => each.name === name).map(({ id }) => id);

describe('adding a member', () => {
  test('first applies everything written before this node became leader', async () => {
    const leader = new Leader();
    leader.unapplied = () => {
      leader.records = [...leader.records, record(4, 'd')];
      leader.learners = [NodeId.of(4)];
    };
    await expect(leader.membership.add(NEWCOMER, true)).rejects.toMatchObject({ code: 'member-exists' });
    expect(named(leader, 'd')).toEqual([4]);
  });

  test('keeps the record if the outcome of the configuration change is unknown', async () => {
    const leader = new Leader();
    leader.deposed = true;
    await expect(leader.membership.add(NEWCOMER, true)).rejects.toMatchObject({ outcome: 'unknown' });
    expect(named(leader, 'd').length).toBe(1);
  });

  test('replaces an orphaned record, with a new id', async () => {
    const leader = new Leader();
    leader.deposed = true;
    await leader.membership.add(NEWCOMER, true).catch(() => {});
    const [old] = named(leader, 'd');
    leader.deposed = false;
    const { id } = await leader.membership.add(NEWCOMER, true);
    expect(id).not.toBe(old);
    expect(named(leader, 'd')).toEqual([id]);
    expect(leader.learners).toEqual([id]);
  });

  test('assigns an id that a stale leader cannot also assign', async () => {
    const ids = await Promise.all([1, 2].map((self) => new Leader(self).membership.add(NEWCOMER, true)));
    expect(ids[0]!.id).not.toBe(ids[1]!.id);
  });

  test('leaves the record of a configured member unchanged', async () => {
    const leader = new Leader();
    const { id: _id, ...taken } = record(0, 'b');
    await expect(leader.membership.add(taken, true)).rejects.toMatchObject({ code: 'member-exists' });
    expect(named(leader, 'b')).toEqual([2]);
  });

  test('distinguishes unnamed members by address', async () => {
    const leader = new Leader();
    const unnamed = (peerAddress: string) => ({ name: '', peerAddress, clientUrls: [] });
    const first = await leader.membership.add(unnamed('d:7410'), true);
    const second = await leader.membership.add(unnamed('e:7410'), true);
    await leader.membership.update({ ...unnamed('f:7410'), id: second.id });
    expect(leader.learners).toHaveLength(2);
    await expect(leader.membership.add(unnamed('d:7410'), true)).rejects.toMatchObject({ code: 'member-exists' });
    // Only the orphaned record at the same address is removed.
    leader.learners = [];
    await leader.membership.add(unnamed('g:7410'), true);
    expect(named(leader, '')).toContain(first.id);
  });

  test.each(['foo', '', 'd:99999', 'tcp://d:7410'])('rejects the address "%s" and writes nothing', async (address) => {
    const leader = new Leader();
    const nowhere = { ...NEWCOMER, peerAddress: address };
    const refused = { code: 'invalid-request', message: expect.stringContaining(`"${address}" is not an address`) };
    await expect(leader.membership.add(nowhere, true)).rejects.toMatchObject(refused);
    await expect(leader.membership.update({ ...nowhere, id: 2 })).rejects.toMatchObject(refused);
    expect(leader.records).toHaveLength(3);
    expect(leader.learners).toEqual([]);
  });
});

describe('removing a member', () => {
  /** The replication progress of one follower. */
  const known = (leader: Leader, id: number, what: Partial<GroupStatus['progress'][number]>): void => {
    leader.progress = leader.progress.map((peer) => (peer.id === id ? { ...peer, ...what } : peer));
  };

  test('does not count a member that lost its data and cannot vote', async () => {
    const leader = new Leader();
    known(leader, 3, { matchIndex: 7, damaged: true });
    await expect(leader.membership.remove(2)).rejects.toMatchObject({ code: 'unhealthy-cluster' });
    expect(leader.voters).toHaveLength(3);
    known(leader, 3, { matchIndex: 40, damaged: false });
    await leader.membership.remove(2);
    expect(leader.voters).toEqual([1, 3]);
  });

  test('waits for a returning member’s first response, which may report data loss', async () => {
    const leader = new Leader();
    known(leader, 3, { state: 'probe' });
    leader.meanwhile = () => known(leader, 3, { damaged: true });
    await expect(leader.membership.remove(2)).rejects.toMatchObject({ code: 'unhealthy-cluster' });
  });

  test('does not wait indefinitely for a member that is far behind', async () => {
    const leader = new Leader();
    known(leader, 3, { state: 'probe' });
    await leader.membership.remove(2);
    expect(leader.voters).toEqual([1, 3]);
  });

  test('does not transfer leadership to a member that cannot vote', () => {
    const leader = new Leader();
    known(leader, 2, { matchIndex: 39, damaged: false });
    known(leader, 3, { matchIndex: 40, damaged: true });
    expect(leader.membership.successor()).toBe(2);
  });
});
