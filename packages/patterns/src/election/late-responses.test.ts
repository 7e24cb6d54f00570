/** Late and duplicated responses, reused names, pauses, and invalid numbers. */
import { describe, expect, test } from 'vitest';
import { Instant } from '../base/index.ts';
import {
  Bully,
  type BullyEffect,
  type BullyInput,
  EmergentLeader,
  type EmergentLeaderEffect,
  type EmergentLeaderInput,
  ExternalLeader,
  type ExternalLeaderEffect,
  type ExternalLeaderInput,
  FencedResource,
  LeaseElection,
  type LeaseElectionEffect,
  type LeaseElectionInput,
  RingElection,
  type RingElectionEffect,
  type RingElectionInput,
} from './index.ts';

const at = Instant.of;

/** Steps a kernel and returns the kinds of its effects. */
function driven<Input, Effect extends { readonly kind: string }>(node: {
  step(input: Input, now: Instant, out: Effect[]): void;
}): (ms: number, input: Input) => string[] {
  return (ms, input) => {
    const out: Effect[] = [];
    node.step(input, at(ms), out);
    return out.map((effect) => {
      const { kind, to, message } = effect as { kind: string; to?: string; message?: { kind: string } };
      return to === undefined ? kind : `${message?.kind} ${to}`;
    });
  };
}

describe('election by lease', () => {
  const make = () => {
    const node = new LeaseElection({ self: 'a', ttlMs: 10_000, marginMs: 1000, renewMs: 3000, retryMs: 2000 });
    return { node, step: driven<LeaseElectionInput, LeaseElectionEffect>(node) };
  };
  test('a lease under the member’s own name is from an earlier run, so no leader is reported', () => {
    const { node, step } = make();
    step(0, { kind: 'stand' });
    expect(step(1, { kind: 'refused', id: 1, holder: { leader: 'a', token: 7 } })).toEqual([]);
    expect([node.known, node.held(at(1))]).toEqual([undefined, undefined]);
  });
  test('a grant that predates its request expires earlier, never later', () => {
    const { node, step } = make();
    step(5000, { kind: 'stand' });
    expect(step(5100, { kind: 'granted', id: 1, token: 7, ageMs: 2100 })).toEqual(['leader']);
    expect([node.held(at(11_999))?.token, node.held(at(12_000))]).toEqual([7, undefined]);
    step(8000, { kind: 'tick' });
    step(8500, { kind: 'granted', id: 2, token: 7, ageMs: 100 });
    expect([node.held(at(16_999))?.token, node.held(at(17_000))]).toEqual([7, undefined]);
  });
  test('a grant is measured from its own request, and refusals of later requests do not revoke it', () => {
    const { node, step } = make();
    step(0, { kind: 'stand' });
    expect(step(2000, { kind: 'tick' })).toEqual(['acquire']);
    expect(step(2500, { kind: 'granted', id: 1, token: 4 })).toEqual(['leader']);
    expect(step(4500, { kind: 'refused', id: 2, holder: { leader: 'a', token: 4 } })).toEqual([]);
    expect([node.held(at(8999))?.token, node.held(at(9000))]).toEqual([4, undefined]);
    expect(step(4501, { kind: 'granted', id: 1, token: 4 })).toEqual([]);
  });
  test('a failed request is retried after retryAfterMs, and its late response still counts', () => {
    const { node, step } = make();
    step(0, { kind: 'stand' });
    step(10, { kind: 'failed', id: 1, retryAfterMs: 50 });
    expect([node.deadline, step(59, { kind: 'tick' }), step(60, { kind: 'tick' })]).toEqual([60, [], ['acquire']]);
    step(61, { kind: 'failed', id: 1, retryAfterMs: 1 });
    expect(node.deadline).toBe(2060);
    step(62, { kind: 'failed', id: 2 });
    expect(node.deadline).toBe(2062);
    expect(step(70, { kind: 'granted', id: 1, token: 4 })).toEqual(['leader']);
    expect([node.held(at(8999))?.token, node.held(at(9000))]).toEqual([4, undefined]);
  });
  test('a failed renewal is retried, and leadership lasts until the lease expires', () => {
    const { node, step } = make();
    step(0, { kind: 'stand' });
    step(1, { kind: 'granted', id: 1, token: 4 });
    expect(step(3000, { kind: 'tick' })).toEqual(['renew']);
    expect(step(3001, { kind: 'failed', id: 2, retryAfterMs: 100 })).toEqual([]);
    expect([node.held(at(3001))?.token, node.deadline]).toEqual([4, 3101]);
    expect(step(3101, { kind: 'tick' })).toEqual(['renew']);
    // Failures of a request from before the leadership, and of one that was already retried.
    for (const id of [1, 2]) step(3102, { kind: 'failed', id, retryAfterMs: 1 });
    expect(node.deadline).toBe(6101);
    expect(step(3103, { kind: 'granted', id: 3, token: 4 })).toEqual([]);
    expect(node.held(at(12_100))?.token).toBe(4);
  });
  test('a free hint triggers a request immediately, or as soon as the one in flight is answered', () => {
    const { node, step } = make();
    expect(step(0, { kind: 'free' })).toEqual([]);
    step(0, { kind: 'stand' });
    expect(step(1, { kind: 'free' })).toEqual([]);
    step(2, { kind: 'refused', id: 1, retryAfterMs: 500 });
    expect([node.deadline, step(2, { kind: 'tick' })]).toEqual([2, ['acquire']]);
    step(3, { kind: 'refused', id: 2, retryAfterMs: 500 });
    expect([node.deadline, step(4, { kind: 'free' })]).toEqual([503, ['acquire']]);
    expect(step(5, { kind: 'granted', id: 3, token: 4 })).toEqual(['leader']);
    expect(step(6, { kind: 'free' })).toEqual([]);
    step(3005, { kind: 'tick' });
    expect(() => step(3006, { kind: 'failed', id: 4, retryAfterMs: Number.NaN })).toThrow(/retryAfterMs/);
  });
  test('reordered renewal responses never shorten the lease', () => {
    const { node, step } = make();
    step(0, { kind: 'stand' });
    step(1, { kind: 'granted', id: 1, token: 4 });
    for (const ms of [3000, 6000]) expect(step(ms, { kind: 'tick' })).toEqual(['renew']);
    step(6500, { kind: 'granted', id: 3, token: 4 });
    step(6600, { kind: 'granted', id: 2, token: 4 });
    expect(node.held(at(14_999))?.token).toBe(4);
  });
  test('a late renewal does not revive a released lease', () => {
    const { node, step } = make();
    step(0, { kind: 'stand' });
    step(1, { kind: 'granted', id: 1, token: 4 });
    step(3000, { kind: 'tick' });
    expect(step(3001, { kind: 'resign' })).toEqual(['lost', 'release']);
    step(3002, { kind: 'stand' });
    expect([step(3003, { kind: 'granted', id: 2, token: 4 }), node.held(at(3003))]).toEqual([[], undefined]);
    expect(step(3004, { kind: 'refused', id: 2 })).toEqual([]);
  });
  test('the known leader comes from the latest request, even after the store was reset', () => {
    const { node, step } = make();
    step(0, { kind: 'stand' });
    step(2000, { kind: 'tick' });
    step(2001, { kind: 'refused', id: 2, holder: { leader: 'b', token: 3 } });
    step(2002, { kind: 'refused', id: 1, holder: { leader: 'c', token: 900 } });
    expect(node.known).toMatchObject({ leader: 'b', token: 3 });
  });
});

describe('a leader held in an external service', () => {
  const make = () => {
    const node = new ExternalLeader({ self: 'a', sessionMs: 10_000, marginMs: 1000 });
    const step = driven<ExternalLeaderInput, ExternalLeaderEffect>(node);
    step(0, { kind: 'stand' });
    step(5, { kind: 'kept-alive', sentAt: at(0) });
    return { node, step };
  };
  const leader = { member: 'a', token: 5 };
  const seen = { kind: 'observed', leader } as const;
  test.each(['session-expired', 'resign'] as const)(
    'after %s, a response to an earlier request does not restore leadership',
    (end) => {
      const { node, step } = make();
      expect(step(10, seen)).toEqual(['leader']);
      step(100, { kind: end });
      step(101, { kind: 'stand' });
      step(110, seen);
      step(111, { ...seen, sentAt: at(99) });
      step(112, { kind: 'kept-alive', sentAt: at(102) });
      expect([node.known, node.held(at(112))]).toEqual([undefined, undefined]);
      // A new candidacy, or a response to a current request, does.
      expect(step(120, { kind: 'observed', leader: { member: 'a', token: 9 } })).toEqual(['leader']);
    },
  );
  test('a reissued token is accepted from a newer request, or once no stale response can arrive', () => {
    for (const [ms, sentAt] of [
      [110, at(105)],
      [10_101, undefined],
    ] as const) {
      const { step } = make();
      step(10, seen);
      step(100, { kind: 'session-expired' });
      step(ms, { kind: 'kept-alive', sentAt: at(ms - 1) });
      expect(step(ms, sentAt === undefined ? seen : { ...seen, sentAt })).toEqual(['leader']);
    }
  });
  test('a leadership won by a withdrawn candidacy does not carry over to the next campaign', () => {
    for (const entered of [[], [{ kind: 'entered', token: 5 } as const]]) {
      const { node, step } = make();
      for (const input of entered) step(8, input);
      step(10, { kind: 'resign' });
      step(12, { ...seen, sentAt: at(9) });
      if (entered.length > 0) step(13, { ...seen, sentAt: at(10) });
      expect([step(20, { kind: 'stand' }), node.held(at(20))]).toEqual([['campaign'], undefined]);
    }
  });
  test('keep-alives from an expired session, and timestamps from a fast clock, do not extend the session', () => {
    const { node, step } = make();
    step(100, { kind: 'session-expired' });
    step(101, { kind: 'kept-alive', sentAt: at(99) });
    expect(step(102, { kind: 'observed', leader: { member: 'a', token: 9 } })).toEqual([]);
    step(103, { kind: 'kept-alive', sentAt: at(1e12) });
    expect([node.held(at(9102))?.token, node.held(at(9103))]).toEqual([9, undefined]);
  });
  test('a candidacy from an earlier run under the same name is not this member’s', () => {
    const { node, step } = make();
    step(6, { kind: 'entered', token: 8 });
    expect([step(10, seen), node.held(at(10))]).toEqual([[], undefined]);
    expect(step(20, { kind: 'observed', leader: { member: 'a', token: 8 } })).toEqual(['leader']);
  });
});

test('ring: a dead candidate’s candidacy is dropped, and so is a dead leader’s announcement', () => {
  const node = new RingElection({ self: 'c', ring: ['a', 'b', 'c', 'd'], electionMs: 1000 });
  const step = driven<RingElectionInput, RingElectionEffect>(node);
  const candidacy = { kind: 'election', candidate: 'd' } as const;
  expect(step(0, { kind: 'message', from: 'b', message: candidacy })).toEqual(['election d']);
  // A duplicate message.
  expect(step(1, { kind: 'message', from: 'b', message: candidacy })).toEqual([]);
  const out: RingElectionEffect[] = [];
  node.step({ kind: 'unreachable', member: 'd', message: candidacy }, at(2), out);
  expect(out).toEqual([{ kind: 'send', to: 'd', message: { kind: 'election', candidate: 'c' } }]);
  step(3, { kind: 'message', from: 'b', message: { kind: 'election', candidate: 'nobody' } });
  expect(step(4, { kind: 'message', from: 'b', message: { kind: 'elected', leader: 'd' } })).toEqual([
    'leader',
    'elected d',
  ]);
  expect(step(5, { kind: 'message', from: 'b', message: { kind: 'elected', leader: 'd' } })).toEqual([]);
  const announced = { kind: 'elected', leader: 'd' } as const;
  expect(step(6, { kind: 'unreachable', member: 'd', message: announced })).toEqual(['election d']);
  expect(node.known).toBeUndefined();
});

test('bully: reads pending answers after a pause, and holds a new election on a late answer', () => {
  const node = new Bully({ self: 'b', members: ['a', 'b', 'c'], answerMs: 100, coordinatorMs: 200 });
  const step = driven<BullyInput, BullyEffect>(node);
  const answer = { kind: 'message', from: 'c', message: { kind: 'answer' } } as const;
  step(0, { kind: 'elect' });
  expect(step(5000, { kind: 'tick' })).toEqual([]);
  expect(step(5100, { kind: 'tick' })).toEqual(['coordinator a', 'leader']);
  expect([step(5101, answer), node.held(at(5101))?.leader]).toEqual([['election c'], 'b']);
  step(5102, answer);
  expect(step(5103, { kind: 'message', from: 'c', message: { kind: 'coordinator' } })).toEqual(['leader']);
  expect(node.held(at(5103))).toBeUndefined();
});

test('emergent leader: a member that falsely suspects the leader never disrupts it', () => {
  const founders = ['a', 'b', 'c'];
  const nodes = new Map(founders.map((self) => [self, new EmergentLeader({ self, founders, retryMs: 100 })]));
  const said: string[] = [];
  let sent = 0;
  const feed = (now: number, first: string, input: EmergentLeaderInput): void => {
    const mail: { to: string; input: EmergentLeaderInput }[] = [{ to: first, input }];
    for (let next = mail.shift(); next !== undefined; next = mail.shift()) {
      const { to: self, input } = next;
      const out: EmergentLeaderEffect[] = [];
      nodes.get(self)!.step(input, at(now), out);
      for (const effect of out) {
        if (effect.kind === 'send')
          mail.push({ to: effect.to, input: { kind: 'message', from: self, message: effect.message } });
        else said.push(`${self}: ${effect.kind} ${effect.leadership.leader}`);
      }
      sent += 1;
      expect(sent).toBeLessThan(20_000);
    }
  };
  feed(0, 'a', { kind: 'tick' });
  feed(1, 'b', { kind: 'suspect', member: 'a' });
  for (let now = 100; now < 60_000; now += 100) for (const self of founders) feed(now, self, { kind: 'tick' });
  expect(said.sort()).toEqual(['a: leader a', 'b: leader a', 'c: leader a']);
});

test('emergent leader: the oldest member takes over from a leader that is itself looking for one', () => {
  const node = new EmergentLeader({ self: 'a', founders: ['a', 'b', 'c'], retryMs: 100 });
  const step = driven<EmergentLeaderInput, EmergentLeaderEffect>(node);
  const view = { generation: 2, version: 1, members: ['a', 'b', 'c'] };
  expect(step(0, { kind: 'message', from: 'b', message: { kind: 'view', view } })).toEqual(['leader', 'accepted b']);
  expect(step(1, { kind: 'message', from: 'c', message: { kind: 'lost' } })).toEqual(['refused c']);
  expect(step(2, { kind: 'message', from: 'b', message: { kind: 'lost' } })).toEqual([
    'refused b',
    'claim b',
    'claim c',
  ]);
});

test('invalid numbers are rejected by name', () => {
  const none = at(Number.NaN);
  const lease = { self: 'a', ttlMs: 10_000, marginMs: 1000, renewMs: 3000, retryMs: 2000 };
  const external = new ExternalLeader({ self: 'a', sessionMs: 10, marginMs: 1 });
  const nodes = [
    new LeaseElection(lease),
    external,
    new Bully({ self: 'a', members: ['a'], answerMs: 1, coordinatorMs: 2 }),
    new RingElection({ self: 'a', ring: ['a'], electionMs: 1 }),
    new EmergentLeader({ self: 'a', retryMs: 1 }),
  ];
  for (const node of nodes) expect(() => node.step({ kind: 'tick' }, none, [])).toThrow(/now must be/);
  const infinite = Number.POSITIVE_INFINITY;
  expect(() => new LeaseElection({ ...lease, ttlMs: infinite })).toThrow(/ttlMs/);
  expect(() => new LeaseElection({ ...lease, retryMs: infinite })).toThrow(/retryMs/);
  expect(() => new ExternalLeader({ self: 'a', sessionMs: infinite, marginMs: 1 })).toThrow(/sessionMs/);
  expect(() => new Bully({ self: 'a', members: [], answerMs: 1, coordinatorMs: infinite })).toThrow(/coordinatorMs/);
  expect(() => new Bully({ self: 'a', members: [], answerMs: 1, coordinatorMs: 2, repeatMs: 0 })).toThrow(/repeatMs/);
  expect(() => new RingElection({ self: 'a', ring: ['a'], electionMs: 1, repeatMs: none })).toThrow(/repeatMs/);
  expect(() => new EmergentLeader({ self: 'a', retryMs: infinite })).toThrow(/retryMs/);
  expect(() => external.step({ kind: 'kept-alive', sentAt: none }, at(0), [])).toThrow(/sentAt/);
  expect(() => external.step({ kind: 'observed', leader: undefined, sentAt: none }, at(0), [])).toThrow(/sentAt/);
  expect(() => new FencedResource(Number.NaN)).toThrow(/highest/);
  const node = new EmergentLeader({ self: 'a', founders: ['a', 'b', 'c'], retryMs: 1 });
  const view = { generation: 1, version: Number.NaN, members: [] };
  for (const message of [
    { kind: 'claim', generation: infinite, viewGeneration: 0, viewVersion: 0 },
    { kind: 'claim', generation: 1, viewGeneration: 0.5, viewVersion: 0 },
    { kind: 'refused', generation: 1, view },
    { kind: 'view', view },
  ] as const)
    expect(() => node.step({ kind: 'message', from: 'b', message }, at(0), [])).toThrow(/safe integer/);
});
