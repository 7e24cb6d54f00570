/**
 * After partitions, restarts, pauses, and lost, delayed and duplicated messages, all members must agree on one leader.
 */
import { describe, expect, test } from 'vitest';
import { assert, Instant, randomBelow } from '../base/index.ts';
import { Faults } from '../detection/faults.fixture.ts';
import { World } from '../detection/world.fixture.ts';
import { seeded } from '../testing/random.fixture.ts';
import {
  Bully,
  type BullyEffect,
  type BullyMessage,
  EmergentLeader,
  type EmergentLeaderEffect,
  type EmergentLeaderInput,
  type EmergentMessage,
  ExternalLeader,
  type ExternalLeaderEffect,
  type ExternalLeaderInput,
  LeaseElection,
  type LeaseElectionEffect,
  type LeaseElectionInput,
  RingElection,
  type RingElectionEffect,
  type RingElectionInput,
  type RingMessage,
} from './index.ts';

const at = Instant.of;
const names = ['a', 'b', 'c', 'd', 'e'];
const seeds = Array.from({ length: 25 }, (_, seed) => seed + 1);
const MINUTE = 60_000;

interface Sent<Message> {
  readonly to: string;
  readonly message: Message;
}

describe('advisory elections', () => {
  test.each(seeds)('bully: the highest leads; seed %d', (seed) => {
    const random = seeded(seed);
    const trouble = new Faults(random);
    const world = new World<BullyMessage>(trouble.network);
    const nodes = new Map<string, Bully>();
    const start = (self: string): void => {
      const node = new Bully({ self, members: names, answerMs: 100, coordinatorMs: 200 });
      nodes.set(self, node);
      const step = (input: Parameters<Bully['step']>[0]) => {
        const out: BullyEffect[] = [];
        node.step(input, at(world.now), out);
        return out.filter((effect) => effect.kind === 'send');
      };
      world.add(self, {
        get deadline() {
          return node.deadline;
        },
        step: (from, message) =>
          step(from === undefined || message === undefined ? { kind: 'tick' } : { kind: 'message', from, message }),
      });
      world.revive(self);
      world.deliver(self, step({ kind: 'elect' }));
    };
    for (const name of names) start(name);
    trouble.play(world as World<unknown>, names, 10 * MINUTE, start);
    world.run(world.now + 2 * MINUTE);
    expect([...nodes.values()].map(({ known }) => known?.leader)).toEqual(['e', 'e', 'e', 'e', 'e']);
  });

  test.each(seeds)('ring: the highest leads; seed %d', (seed) => {
    type Envelope = { readonly id: number; readonly message: RingMessage | undefined };
    const random = seeded(seed);
    const trouble = new Faults(random);
    const world = new World<Envelope>(trouble.network);
    const nodes = new Map<string, RingElection>();
    const ring = ['c', 'a', 'e', 'b', 'd'];
    let id = 0;
    const start = (self: string): void => {
      const node = new RingElection({ self, ring, electionMs: 5000 });
      nodes.set(self, node);
      // A message that is not acknowledged within a second counts as undeliverable.
      const open = new Map<number, Sent<RingMessage> & { readonly dueAt: number }>();
      const heard = new Set<string>();
      const step = (input: RingElectionInput): Sent<Envelope>[] => {
        const out: RingElectionEffect[] = [];
        node.step(input, at(world.now), out);
        return out.flatMap((effect) => {
          if (effect.kind !== 'send') return [];
          id += 1;
          open.set(id, { ...effect, dueAt: world.now + 1000 });
          return [{ to: effect.to, message: { id, message: effect.message } }];
        });
      };
      world.add(self, {
        get deadline() {
          const due = Math.min(node.deadline ?? Infinity, ...[...open.values()].map(({ dueAt }) => dueAt));
          return due === Infinity ? undefined : at(due);
        },
        step: (from, letter) => {
          if (from !== undefined && letter?.message !== undefined) {
            const ack = { to: from, message: { id: letter.id, message: undefined } };
            if (heard.has(`${from} ${letter.id}`)) return [ack];
            heard.add(`${from} ${letter.id}`);
            return [ack, ...step({ kind: 'message', from, message: letter.message })];
          }
          if (letter !== undefined) open.delete(letter.id);
          const sends: Sent<Envelope>[] = [];
          for (const [sent, { to, message, dueAt }] of [...open]) {
            if (world.now < dueAt || !open.delete(sent)) continue;
            sends.push(...step({ kind: 'unreachable', member: to, message }));
          }
          return [...sends, ...step({ kind: 'tick' })];
        },
      });
      world.revive(self);
      world.deliver(self, step({ kind: 'elect' }));
    };
    for (const name of names) start(name);
    trouble.play(world as World<unknown>, names, 10 * MINUTE, start);
    world.run(world.now + 10 * MINUTE);
    expect([...nodes.values()].map(({ known }) => known?.leader)).toEqual(['e', 'e', 'e', 'e', 'e']);
  });
});

test.each(seeds)('emergent leader: all live members agree on one leader; seed %d', (seed) => {
  const random = seeded(seed);
  const trouble = new Faults(random);
  const world = new World<EmergentMessage>(trouble.network);
  const nodes = new Map(names.map((self) => [self, new EmergentLeader({ self, founders: names, retryMs: 1000 })]));
  const byToken = new Map<number, string>();
  let isCalm = false;
  const feed = (self: string, input: EmergentLeaderInput) => {
    const out: EmergentLeaderEffect[] = [];
    const node = nodes.get(self)!;
    node.step(input, at(world.now), out);
    const held = node.held(at(world.now));
    if (held !== undefined) {
      assert((byToken.get(held.token) ?? self) === self, 'a token has one leader');
      byToken.set(held.token, self);
    }
    return out.filter((effect) => effect.kind === 'send');
  };
  for (const [self, node] of nodes)
    world.add(self, {
      get deadline() {
        return node.deadline;
      },
      step: (from, message) => {
        const opinion = { kind: random() < 0.3 ? 'suspect' : 'trust', member: names[randomBelow(random, 5)]! } as const;
        const sends = isCalm || random() < 0.9 ? [] : feed(self, opinion);
        const input =
          from === undefined || message === undefined ? undefined : { kind: 'message' as const, from, message };
        return [...sends, ...feed(self, input ?? { kind: 'tick' })];
      },
    });
  trouble.play(world as World<unknown>, names, 20 * MINUTE, (name) => world.revive(name));
  isCalm = true;
  for (const self of names) for (const member of names) world.deliver(self, feed(self, { kind: 'trust', member }));
  world.run(world.now + 10 * MINUTE);
  const leaders = names.filter((name) => nodes.get(name)!.held(at(world.now)) !== undefined);
  expect(leaders).toHaveLength(1);
  for (const { known, view } of nodes.values())
    expect([known?.leader, [...view.members].sort()]).toEqual([leaders[0], names]);
});

describe('elections in a store', () => {
  test.each(seeds)('lease: there are never two leaders at a time, and eventually there is one; seed %d', (seed) => {
    type Message = LeaseElectionEffect | LeaseElectionInput;
    const random = seeded(seed);
    const trouble = new Faults(random);
    const world = new World<Message>(trouble.network);
    const nodes = new Map<string, LeaseElection>();
    const lease = { leader: '', token: 0, until: 0 };
    const options = { ttlMs: 10_000, marginMs: 1000, renewMs: 3000, retryMs: 2000 };
    world.add('store', {
      deadline: undefined,
      step: (from, asked, now) => {
        if (from === undefined || asked === undefined) return [];
        if (asked.kind === 'release' && asked.token === lease.token) lease.until = now;
        if (asked.kind !== 'acquire' && asked.kind !== 'renew') return [];
        const { id } = asked;
        const isFree = now >= lease.until;
        const isGiven = asked.kind === 'acquire' ? isFree : !isFree && asked.token === lease.token;
        const { leader, token } = lease;
        if (!isGiven) return [{ to: from, message: { kind: 'refused', id, holder: { leader, token } } }];
        if (asked.kind === 'acquire') Object.assign(lease, { leader: from, token: token + 1 });
        lease.until = now + asked.ttlMs;
        return [{ to: from, message: { kind: 'granted', id, token: lease.token } }];
      },
    });
    const held = (): string[] => names.filter((name) => nodes.get(name)?.held(at(world.now)) !== undefined);
    const start = (self: string): void => {
      const node = new LeaseElection({ ...options, self });
      nodes.set(self, node);
      const step = (input: LeaseElectionInput): Sent<Message>[] => {
        const out: LeaseElectionEffect[] = [];
        node.step(input, at(world.now), out);
        assert(held().length < 2, 'at most one leads');
        return out.flatMap((effect) =>
          effect.kind === 'leader' || effect.kind === 'lost' ? [] : [{ to: 'store', message: effect }],
        );
      };
      world.add(self, {
        get deadline() {
          return node.deadline;
        },
        step: (_from, message) => {
          if (random() < 0.01) return [...step({ kind: 'resign' }), ...step({ kind: 'stand' })];
          return step((message as LeaseElectionInput | undefined) ?? { kind: 'tick' });
        },
      });
      world.revive(self);
      world.deliver(self, step({ kind: 'stand' }));
    };
    for (const name of names) start(name);
    trouble.play(world as World<unknown>, names, 20 * MINUTE, start);
    world.run(world.now + MINUTE, () => held().length === 1);
    expect(held()).toHaveLength(1);
    expect(nodes.get(held()[0]!)!.known?.token).toBe(lease.token);
  });

  test.each(seeds)(
    'external leader: there are never two leaders at a time, and eventually there is one; seed %d',
    (seed) => {
      type Message =
        | { readonly kind: 'ask'; readonly session: string; readonly isCandidate: boolean; readonly sentAt: Instant }
        | {
            readonly kind: 'answer';
            readonly session: string;
            readonly isOver: boolean;
            readonly sentAt: Instant;
            readonly leader: { member: string; token: number } | undefined;
            readonly token: number | undefined;
          };
      const random = seeded(seed);
      const trouble = new Faults(random);
      const world = new World<Message>(trouble.network);
      const sessionMs = 10_000;
      /** The candidates by session, in order of arrival. */
      const candidates = new Map<string, { member: string; token: number; until: number }>();
      const over = new Set<string>();
      let revision = 0;
      world.add('service', {
        deadline: undefined,
        step: (from, asked, now) => {
          if (from === undefined || asked?.kind !== 'ask') return [];
          const { session, sentAt } = asked;
          for (const [id, { until }] of candidates) if (now >= until && candidates.delete(id)) over.add(id);
          const isOver = over.has(session);
          const entry = candidates.get(session);
          if (entry !== undefined) entry.until = now + sessionMs;
          else if (!isOver && asked.isCandidate) {
            revision += 1;
            candidates.set(session, { member: from, token: revision, until: now + sessionMs });
          }
          const [leader] = candidates.values();
          return [
            {
              to: from,
              message: { kind: 'answer', session, isOver, sentAt, leader, token: candidates.get(session)?.token },
            },
          ];
        },
      });
      const nodes = new Map<string, ExternalLeader>();
      const held = (): string[] => names.filter((name) => nodes.get(name)?.held(at(world.now)) !== undefined);
      let sessions = 0;
      const start = (self: string): void => {
        const node = new ExternalLeader({ self, sessionMs, marginMs: 1000 });
        nodes.set(self, node);
        let session = '';
        let askAt = world.now;
        const first = sessions + 1;
        const step = (input: ExternalLeaderInput): void => {
          const out: ExternalLeaderEffect[] = [];
          node.step(input, at(world.now), out);
          for (const { kind } of out) if (kind === 'campaign') session = `${self} ${++sessions}`;
          assert(held().length < 2, 'at most one leads');
        };
        step({ kind: 'stand' });
        world.add(self, {
          get deadline() {
            return at(Math.min(askAt, node.deadline ?? askAt));
          },
          step: (_from, answer, now) => {
            if (answer?.kind === 'answer') {
              const { sentAt, leader, isOver, token } = answer;
              // Drop a response that belongs to an earlier run of the process.
              if (Number(answer.session.split(' ')[1]) < first) return [];
              if (isOver && answer.session === session) step({ kind: 'session-expired' });
              else if (!isOver) step({ kind: 'kept-alive', sentAt });
              if (token !== undefined && answer.session === session) step({ kind: 'entered', token });
              step({ kind: 'observed', leader, sentAt });
            } else step({ kind: 'tick' });
            if (now < askAt) return [];
            askAt = now + 1000;
            return [{ to: 'service', message: { kind: 'ask', session, isCandidate: true, sentAt: now } }];
          },
        });
        world.revive(self);
      };
      for (const name of names) start(name);
      trouble.play(world as World<unknown>, names, 20 * MINUTE, start);
      world.run(world.now + 2 * MINUTE);
      expect(held()).toHaveLength(1);
      for (const { known } of nodes.values()) expect(known?.leader).toBe(held()[0]);
    },
  );
});
