import { Instant, type KernelSubject } from '@quorate/patterns/base';
import {
  AllToAllHeartbeat,
  CentralHeartbeat,
  GossipHeartbeat,
  type GossipHeartbeatEffect,
  type GossipHeartbeatInput,
  type HeartbeatEffect,
  type HeartbeatExchange,
  type HeartbeatInput,
  type HeartbeatOptions,
  RingHeartbeat,
  Swim,
  type SwimEffect,
  type SwimInput,
  TimeoutDetector,
} from '@quorate/patterns/detection';
import { type AtMember, type FromMember, Group, injectFault, Network } from '../../group.ts';

const NAMES = ['a', 'b', 'c', 'd'];
const TICK = { input: { kind: 'tick' } } as const;

/** Members that monitor each other over a fixed topology. Some of them crash. */
export const heartbeats = (
  open: (options: HeartbeatOptions, now: Instant) => HeartbeatExchange,
): KernelSubject<AtMember<HeartbeatInput>, FromMember<HeartbeatEffect>> => ({
  tick: TICK,
  calmMs: 20_000,
  open(random) {
    const group = new Group<HeartbeatInput, HeartbeatEffect>(TICK.input);
    const network = new Network();
    const members = new Map<string, HeartbeatExchange>();
    const verdicts = new Map<string, boolean>();
    for (const self of NAMES) {
      const detector = () => new TimeoutDetector(3_000);
      const member = open({ self, members: NAMES, intervalMs: 1_000, detector }, Instant.of(0));
      members.set(self, member);
      group.add(self, member);
    }
    return {
      kernel: group,
      move(now) {
        const name = NAMES[random(NAMES.length)]!;
        if (random(30) === 0) {
          members.delete(name);
          group.remove(name);
        } else injectFault(group, network, NAMES, now, random);
        return undefined;
      },
      calm(now) {
        group.resume(now);
        network.heal();
        return [];
      },
      isLocal: ({ effect }) => effect.kind === 'verdict',
      answer({ from, effect }) {
        if (effect.kind === 'heartbeat')
          return network.connects(from, effect.to) ? [{ to: effect.to, input: { kind: 'heartbeat', from } }] : [];
        verdicts.set(`${from} of ${effect.member}`, effect.alive);
        return [];
      },
      unfinished() {
        for (const [name, { watching }] of members)
          for (const other of watching)
            if ((verdicts.get(`${name} of ${other}`) ?? true) !== members.has(other))
              return `${name} has the wrong verdict on ${other}`;
        return undefined;
      },
    };
  },
});

export const allToAll = heartbeats((options, now) => new AllToAllHeartbeat(options, now));
export const ringHeartbeat = heartbeats((options, now) => new RingHeartbeat(options, now));
export const central = heartbeats((options, now) => new CentralHeartbeat({ ...options, monitor: 'b' }, now));

const fraction = (random: (bound: number) => number) => () => random(2 ** 20) / 2 ** 20;

/** Members that start with two seeds and restart occasionally. */
export const gossipHeartbeat: KernelSubject<AtMember<GossipHeartbeatInput>, FromMember<GossipHeartbeatEffect>> = {
  tick: TICK,
  calmMs: 80_000,
  open(random) {
    const group = new Group<GossipHeartbeatInput, GossipHeartbeatEffect>(TICK.input);
    const network = new Network();
    const members = new Map<string, GossipHeartbeat>();
    let epoch = 0;
    const start = (self: string, now: number): void => {
      epoch += 1;
      const options = { self, epoch, random: fraction(random), intervalMs: 1_000, failMs: 8_000 };
      const member = new GossipHeartbeat(options, Instant.of(now));
      members.set(self, member);
      group.add(self, member);
      group.step({ to: self, input: { kind: 'join', seeds: ['a', 'b'] } }, Instant.of(now), []);
    };
    for (const self of NAMES) start(self, 0);
    return {
      kernel: group,
      move(now) {
        if (random(10) === 0) start(NAMES[random(NAMES.length)]!, now);
        else injectFault(group, network, NAMES, now, random);
        return undefined;
      },
      calm(now) {
        group.resume(now);
        network.heal();
        return [];
      },
      answer: ({ from, effect }) =>
        effect.kind === 'gossip' && network.connects(from, effect.to)
          ? [{ to: effect.to, input: { kind: 'gossip', counts: effect.counts } }]
          : [],
      unfinished() {
        for (const [name, { alive }] of members)
          if (alive.length !== NAMES.length - 1) return `${name} sees only ${alive.join(' and ') || 'itself'}`;
        return undefined;
      },
    };
  },
};

/**
 * Pods that join under new names and then leave or crash. The membership tables are too small to hold every past
 * member.
 */
export const swim: KernelSubject<AtMember<SwimInput>, FromMember<SwimEffect>> = {
  tick: TICK,
  calmMs: 60_000,
  open(random) {
    const group = new Group<SwimInput, SwimEffect>(TICK.input);
    const network = new Network();
    const members = new Map<string, Swim>();
    let pods = 0;
    let violation: string | undefined;
    const start = (now: number): AtMember<SwimInput> => {
      pods += 1;
      const self = `pod ${pods}`;
      const options = {
        self,
        epoch: 1,
        random: fraction(random),
        maxMembers: 8,
        maxMultiplier: 2,
        maxHealthScore: 2,
        syncMs: 5_000,
      };
      const member = new Swim(options, Instant.of(now));
      const seeds = [...members.keys()];
      members.set(self, member);
      group.add(self, member);
      return { to: self, input: { kind: 'join', seeds } };
    };
    const remove = (name: string): void => {
      members.delete(name);
      group.remove(name);
    };
    return {
      kernel: group,
      move(now) {
        if (members.size < 4) return start(now);
        const name = [...members.keys()][random(members.size)]!;
        if (random(6) > 0) {
          injectFault(group, network, [...members.keys()], now, random);
          return undefined;
        }
        if (random(2) === 0) group.step({ to: name, input: { kind: 'leave' } }, Instant.of(now), []);
        remove(name);
        return undefined;
      },
      calm(now) {
        group.resume(now);
        network.heal();
        // Join again, because a member's seeds may all have been unreachable when it started.
        const seeds = [...members.keys()];
        return seeds.map((to) => ({ to, input: { kind: 'join', seeds } }));
      },
      isLocal: ({ effect }) => effect.kind !== 'send',
      answer({ from, effect }) {
        if (effect.kind === 'send')
          return network.connects(from, effect.to)
            ? [{ to: effect.to, input: { kind: 'message', from, message: effect.message } }]
            : [];
        // A member must be suspected before it is declared dead, even if others report it dead.
        if (effect.kind === 'member' && effect.state.rank === 'dead' && effect.before?.rank === 'alive')
          violation = `${from} declared ${effect.member} dead without suspecting it first`;
        return [];
      },
      broken: () => violation,
      unfinished() {
        for (const [name, { members: table }] of members)
          for (const [other, state] of [...members.keys()].map((known) => [known, table.get(known)] as const))
            if (state?.rank !== 'alive') return `${name} considers the live member ${other} ${state?.rank}`;
        for (const [name, { members: table }] of members)
          for (const [other, { rank }] of table.entries())
            if (rank === 'alive' && !members.has(other)) return `${name} considers the removed member ${other} alive`;
        return undefined;
      },
    };
  },
};
