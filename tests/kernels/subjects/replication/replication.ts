import { Instant, type Kernel, type KernelSubject } from '@quorate/patterns/base';
import {
  FollowerReads,
  type FollowerReadsEffect,
  type FollowerReadsInput,
  HintedHandoff,
  type HintedHandoffEffect,
  type HintedHandoffInput,
  type LeaderTopology,
  linksOf,
  MultiLeader,
  type MultiLeaderEffect,
  type MultiLeaderInput,
  ReadRepair,
  type ReadRepairEffect,
  type ReadRepairInput,
} from '@quorate/patterns/replication';
import { trial } from '../../trial.ts';
import { replicatedLog } from './replicated-log.ts';

/** Writes for four nodes that go up and down. Hints may be stored for at most two nodes at a time. */
const hintedHandoff: KernelSubject<HintedHandoffInput, HintedHandoffEffect> = {
  open(random) {
    const targetsMax = 2;
    const kernel = new HintedHandoff({
      ...{ countMax: 10, sizeBytesMax: 1_000, targetCountMax: 6, targetSizeBytesMax: 600, targetsMax },
      ...{ ttlMs: 40_000, tombstoneGraceMs: 60_000, windowMs: 30_000, answerMs: 500, backoffMs: 200 },
    });
    const up = new Set<string>();
    const lacking = new Map<number, { readonly target: string; readonly storedAt: number }>();
    const hints = new Map<number, string>();
    let count = 0;
    let broken: string | undefined;
    return {
      kernel,
      move(now) {
        const target = `node ${random(4)}`;
        if (random(3) === 0) {
          const kind = up.has(target) ? 'down' : 'up';
          if (kind === 'up') up.add(target);
          else up.delete(target);
          return { kind, target };
        }
        count += 1;
        lacking.set(count, { target, storedAt: now });
        return { kind: 'store', id: count, target, sizeBytes: random(200) };
      },
      isLocal: ({ kind }) => kind !== 'deliver',
      answer(effect, now) {
        switch (effect.kind) {
          case 'keep':
            hints.set(effect.id, effect.target);
            return [];
          case 'refused': {
            const targets = new Set(hints.values());
            if (effect.why === 'too-many-targets' && (targets.size < targetsMax || targets.has(effect.target)))
              broken ??= `a hint for ${effect.target} was rejected as too-many-targets while hints exist only for ${[...targets]}`;
            return [];
          }
          case 'deliver':
            if (!up.has(effect.target)) return [];
            if (random(6) === 0) return [{ kind: 'failed', id: effect.id }];
            lacking.delete(effect.id);
            return [{ kind: 'delivered', id: effect.id }];
          case 'discard':
            hints.delete(effect.id);
            if (effect.why === 'delivered' && lacking.has(effect.id))
              broken ??= `hint ${effect.id} was discarded as delivered but never arrived`;
            return [];
          case 'gap': {
            // Anti-entropy repairs every write made before it started.
            for (const [id, { target, storedAt }] of lacking)
              if (target === effect.target && storedAt <= now) lacking.delete(id);
            return [{ kind: 'repaired', target: effect.target, begunAt: Instant.of(now) }];
          }
          default:
            return [];
        }
      },
      broken: () => broken,
      unfinished() {
        if (kernel.count > 0) return `${kernel.count} hints were neither delivered nor expired`;
        const gaps = new Set(kernel.gaps.map(({ target }) => target));
        for (const [id, { target }] of lacking)
          if (!gaps.has(target)) return `${target} lacks write ${id}, but no gap is reported`;
        return undefined;
      },
    };
  },
};

const READ = 2;

/** One read from three replicas, concurrent with a write. */
const readRepair: KernelSubject<ReadRepairInput<string, number>, ReadRepairEffect<string, number>> = {
  pauseMaxMs: 4_000,
  open(random) {
    const nodes = ['a', 'b', 'c'];
    const states = new Map<string, number | undefined>(nodes.map((node) => [node, [undefined, 1, 2][random(3)]]));
    const repair = (['blocking', 'asynchronous', 'none'] as const)[random(3)]!;
    const ends: string[] = [];
    let broken: string | undefined;
    let hasStarted = false;
    const kernel = new ReadRepair<string, number>({
      ...{ nodes, read: READ, ask: READ + random(2), repair, timeoutMs: 5_000, hedgeMs: 300 },
      versions: { compare: (a, b) => (a === b ? 'equal' : a < b ? 'before' : 'after'), merge: Math.max },
      ...(random(2) === 0 ? { digestOf: (state) => `${state}` } : {}),
    });
    return {
      kernel,
      move() {
        const node = nodes[random(3)]!;
        if (random(4) === 0) states.set(node, Math.max(3, states.get(node) ?? 0));
        if (hasStarted) return undefined;
        hasStarted = true;
        return { kind: 'start' };
      },
      isLocal: ({ kind }) => kind !== 'read' && kind !== 'repair',
      answer(effect) {
        switch (effect.kind) {
          case 'read': {
            const [from, state] = [effect.to, states.get(effect.to)];
            if (random(8) === 0) return [{ kind: 'error', from }];
            return [
              effect.want === 'state' ? { kind: 'state', from, state } : { kind: 'digest', from, digest: `${state}` },
            ];
          }
          case 'repair':
            states.set(effect.to, Math.max(effect.state, states.get(effect.to) ?? 0));
            return [{ kind: 'repaired', from: effect.to }];
          case 'done': {
            const { state } = effect;
            const having = nodes.filter((node) => state === undefined || (states.get(node) ?? 0) >= state);
            if (repair === 'blocking' && having.length < READ)
              broken ??= `the read returned ${state}, which a later read could miss because only ${having} has it`;
            ends.push(`done with ${state}`);
            return [];
          }
          case 'failed':
            ends.push(effect.why);
            return [];
          case 'corrupt':
            broken ??= `equal states were reported as corrupt at ${effect.nodes}`;
            return [];
        }
      },
      broken: () => broken ?? (ends.length > 1 ? `the read completed more than once: ${ends}` : undefined),
      unfinished: () => (hasStarted && ends.length === 0 ? 'the read did not complete' : undefined),
    };
  },
};

const leaders = ['a', 'b', 'c', 'd'];
/** `content` is the full state copied from a neighbour. */
type AtLeader = (MultiLeaderInput<string> | { readonly kind: 'restart' }) & {
  readonly at?: string;
  readonly content?: readonly string[];
};
type FromLeader = MultiLeaderEffect<string> & { readonly at: string };

/** Leaders that all accept writes. A restart keeps a leader's data but loses its backlog of changes for the others. */
const multiLeader: KernelSubject<AtLeader, FromLeader> = {
  calmMs: 60_000,
  open(random) {
    const topology = ([{ kind: 'all-to-all' }, { kind: 'ring' }, { kind: 'star', hub: 'b' }] as const)[
      random(3)
    ] as LeaderTopology;
    const make = (self: string, have?: MultiLeader<string>['have']): MultiLeader<string> => {
      const options = { self, ...linksOf(topology, leaders, self), summaryMs: 2_000, backlogMax: 4, batchMax: 2 };
      return new MultiLeader(have === undefined ? options : { ...options, have });
    };
    const members = new Map(leaders.map((self) => [self, make(self)]));
    const content = new Map(leaders.map((self) => [self, new Set<string>()]));
    let count = 0;
    let broken: string | undefined;
    const kernel: Kernel<AtLeader, FromLeader> = {
      get deadline() {
        return Instant.of(Math.min(...[...members.values()].map(({ deadline }) => deadline)));
      },
      step(input, now, out) {
        for (const [at, member] of members) {
          if (input.at === undefined ? now < member.deadline : input.at !== at) continue;
          const effects: MultiLeaderEffect<string>[] = [];
          if (input.kind === 'restart') members.set(at, make(at, member.have));
          else {
            member.step(input, now, effects);
            if (input.kind === 'write') content.get(at)!.add(input.payload);
            for (const payload of input.content ?? []) content.get(at)!.add(payload);
          }
          for (const effect of effects) {
            if (effect.kind === 'apply') {
              const { payload } = effect.change;
              if (content.get(at)!.has(payload)) broken ??= `${payload} was applied twice at ${at}`;
              content.get(at)!.add(payload);
            } else out.push({ ...effect, at });
          }
        }
      },
    };
    return {
      kernel,
      move() {
        const at = leaders[random(4)]!;
        if (random(8) === 0) return { kind: 'restart', at };
        count += 1;
        return { kind: 'write', payload: `write ${count}`, at };
      },
      answer(effect) {
        if (effect.kind === 'send')
          return [{ kind: 'message', from: effect.at, message: effect.message, at: effect.to }];
        if (effect.kind !== 'copy-state') return [];
        const { at, from } = effect;
        return [{ kind: 'adopted', have: members.get(from)!.have, at, content: [...content.get(from)!] }];
      },
      broken: () => broken,
      unfinished() {
        for (const [at, { size }] of content) if (size < count) return `${at} has ${size} of ${count} writes`;
        return undefined;
      },
    };
  },
};

/** Reads from a follower that sometimes lags, and sometimes loses positions in a failover. */
const followerReads: KernelSubject<FollowerReadsInput<number>, FollowerReadsEffect<number>> = {
  open(random) {
    const replica = {
      shown: 0,
      lost: -1,
      relationTo: (position: number) =>
        position === replica.lost ? 'lost' : position <= replica.shown ? 'has' : 'behind',
      status: {
        role: 'follower',
        leader: 'leader' as string | undefined,
        freshAsOf: Instant.of(0) as Instant | undefined,
      },
    } as const as {
      shown: number;
      lost: number;
      relationTo(position: number): 'has' | 'behind' | 'lost';
      status: { role: string; leader: string | undefined; freshAsOf: Instant | undefined };
    };
    const kernel = new FollowerReads<number>({ replica, waitingMax: 4 });
    const waiting = new Map<
      number,
      { readonly position: number; readonly staleMaxMs: number; readonly until: number }
    >();
    let count = 0;
    let broken: string | undefined;
    return {
      kernel,
      move(now) {
        const choice = random(4);
        if (choice === 0) {
          replica.shown += random(3);
          replica.lost = random(4) === 0 ? replica.shown + 1 : -1;
          replica.status.leader = random(4) === 0 ? undefined : 'leader';
          replica.status.freshAsOf = random(4) === 0 ? undefined : Instant.of(now - random(500));
          return { kind: 'progress' };
        }
        count += 1;
        const [position, staleMaxMs, waitMaxMs] = [replica.shown + random(4), random(1_000), random(3) * 500];
        waiting.set(count, { position, staleMaxMs, until: now + waitMaxMs });
        return {
          kind: 'read',
          id: count,
          position,
          staleMaxMs,
          waitMaxMs,
          otherwise: choice === 1 ? 'refuse' : 'forward',
        };
      },
      isLocal: () => true,
      answer(effect, now) {
        const read = waiting.get(effect.id);
        waiting.delete(effect.id);
        if (read === undefined) broken ??= `read ${effect.id} completed twice`;
        else if (effect.kind === 'serve') {
          const { freshAsOf } = replica.status;
          if (replica.relationTo(read.position) !== 'has')
            broken ??= `read ${effect.id} was served before position ${read.position} was visible`;
          if (freshAsOf === undefined || now - freshAsOf > read.staleMaxMs)
            broken ??= `read ${effect.id} exceeded its staleness bound`;
        }
        return [];
      },
      broken: () => broken,
      unfinished: () => (waiting.size === 0 ? undefined : `reads ${[...waiting.keys()]} did not complete`),
    };
  },
};

export const replication = {
  'replicated log': trial(replicatedLog),
  'hinted handoff': trial(hintedHandoff),
  'read repair': trial(readRepair),
  'multi leader': trial(multiLeader),
  'follower reads': trial(followerReads),
};
