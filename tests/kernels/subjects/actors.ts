import {
  ActorDirectory,
  ActorHost,
  type AskEffect,
  type AskInput,
  Asks,
  type DirectoryEffect,
  type DirectoryInput,
  type HostEffect,
  type HostInput,
  Supervisor,
  type SupervisorEffect,
  type SupervisorInput,
  type TurnEffect,
  type TurnInput,
  TurnScheduler,
  type WaitForEffect,
  WaitForGraph,
  type WaitForInput,
} from '@quorate/patterns/actors';
import { Instant, type Kernel, type KernelSubject } from '@quorate/patterns/base';
import { KernelWithWork, type Work } from '../local-work.ts';
import { trial } from '../trial.ts';

const TICK = { kind: 'tick' } as const;

/** Message handlers that finish immediately or after a wait. Some fail, and some stash their message. */
const turns: KernelSubject<TurnInput<number>, TurnEffect<number>> = {
  tick: TICK,
  open(random) {
    const scheduler = new TurnScheduler<number>({
      name: 'here',
      turnsPerTick: 1 + random(4),
      throughput: 1 + random(3),
    });
    const actors = ['a', 'b', 'c'];
    for (const actor of actors)
      scheduler.step({ kind: 'spawn', actor, options: { mailbox: { messagesMax: 5 } } }, Instant.of(0), []);
    const busy = new Map<string, number>();
    const waiting = new Map<number, { readonly actor: string; readonly deadline: number }>();
    let count = 0;
    let broken: string | undefined;
    const work = (effect: TurnEffect<number>, now: number): Work<TurnInput<number>>[] => {
      if (effect.kind === 'rejected') {
        if (!waiting.delete(effect.message)) broken ??= `message ${effect.message} was rejected after it was handled`;
        return [];
      }
      if (effect.kind !== 'turn') return [];
      const { turn, actor, message } = effect;
      const other = busy.get(actor);
      if (other !== undefined) broken ??= `${actor} began turn ${turn} before turn ${other} ended`;
      if (!waiting.has(message)) broken ??= `message ${message} is handled twice`;
      else if (now >= waiting.get(message)!.deadline) broken ??= `message ${message} was handled after its deadline`;
      busy.set(actor, turn);
      const ms = random(2) * random(2_000);
      const waits: Work<TurnInput<number>>[] = ms === 0 ? [] : [{ ms: 0, input: { kind: 'waits', turn } }];
      const choice = random(8);
      const input: TurnInput<number> = { kind: choice === 0 ? 'failed' : choice === 1 ? 'stash' : 'finished', turn };
      if (choice !== 1) waiting.delete(message);
      const then: TurnInput<number>[] =
        choice === 0 ? [{ kind: 'resume', actor }] : choice === 1 ? [{ kind: 'unstash', actor }] : [];
      return [...waits, { ms, input }, ...then.map((after) => ({ ms: ms + 1, input: after }))];
    };
    // Mark the turn as over when the scheduler receives its end, before `work` sees the effects of that step.
    const observed: Kernel<TurnInput<number>, TurnEffect<number>> = {
      get deadline() {
        return scheduler.deadline;
      },
      step(input, now, out) {
        scheduler.step(input, now, out);
        if (input.kind === 'finished' || input.kind === 'failed' || input.kind === 'stash')
          for (const [actor, turn] of busy) if (turn === input.turn) busy.delete(actor);
      },
    };
    return {
      kernel: new KernelWithWork(observed, TICK, work),
      move(now) {
        const actor = actors[random(3)]!;
        count += 1;
        const deadline = now + 1 + random(60_000);
        waiting.set(count, { actor, deadline });
        return { kind: 'tell', actor, message: count, deadline: Instant.of(deadline) };
      },
      isLocal: () => true,
      broken: () => broken,
      unfinished: () =>
        waiting.size === 0 ? undefined : `messages ${[...waiting.keys()]} are neither handled nor rejected`,
    };
  },
};

/** Requests to an actor that replies, rejects them or stays silent. */
const asks: KernelSubject<AskInput<number, number, number>, AskEffect<number, number, number>> = {
  open(random) {
    const kernel = new Asks<number, number, number>({ waitingMax: 5 });
    const open = new Map<number, number>();
    const carriedOut = new Set<number>();
    let count = 0;
    let broken: string | undefined;
    return {
      kernel,
      move(now) {
        count += 1;
        const timeoutMs = random(2_000);
        open.set(count, now + timeoutMs);
        return { kind: 'ask', to: 'somebody', message: count, tag: count, timeoutMs };
      },
      isLocal: ({ kind }) => kind !== 'send',
      answer(effect) {
        if (effect.kind === 'send') {
          if (random(4) === 0) return [{ kind: 'refused', id: effect.id, why: 'busy' }];
          carriedOut.add(effect.message);
          return [{ kind: 'reply', id: effect.id, reply: effect.message }];
        }
        const { tag } = effect;
        if (!open.delete(tag)) broken ??= `request ${tag} completed twice`;
        if (effect.kind === 'answered' && effect.reply !== tag)
          broken ??= `request ${tag} received the reply to request ${effect.reply}`;
        if (
          effect.kind === 'failed' &&
          effect.failure.outcome === 'not-applied' &&
          effect.failure.why !== 'refused' &&
          carriedOut.has(tag)
        )
          broken ??= `request ${tag} was executed but reported as not applied`;
        return [];
      },
      broken: () => broken,
      unfinished: () => (open.size === 0 ? undefined : `requests ${[...open.keys()]} did not complete`),
    };
  },
};

/** Turns that wait for each other. When a deadlock is reported, the request that caused it is abandoned. */
const waitForGraph: KernelSubject<WaitForInput, WaitForEffect> = {
  calmMs: 20_000,
  open(random) {
    const kernel = new WaitForGraph({ scheduler: 'here' });
    const requests = new Map<string, { readonly turn: number; readonly by: number }>();
    let count = 0;
    const waitsFor = (turn: number, seen: ReadonlySet<number> = new Set()): boolean => {
      if (seen.has(turn)) return true;
      return [...requests.values()].some(
        (request) => request.turn === turn && waitsFor(request.by, new Set([...seen, turn])),
      );
    };
    return {
      kernel,
      move() {
        if (random(3) === 0)
          for (const [request, { by }] of requests)
            if (![...requests.values()].some(({ turn }) => turn === by)) {
              requests.delete(request);
              return { kind: 'settled', request };
            }
        count += 1;
        const turn = 1 + random(5);
        const by = 1 + ((turn + random(4)) % 5);
        requests.set(`${count}`, { turn, by });
        return { kind: 'asked', turn, actor: `actor ${turn}`, request: `${count}`, to: 'here' };
      },
      isLocal: ({ kind }) => kind === 'deadlock',
      answer(effect) {
        if (effect.kind === 'deadlock') {
          requests.delete(effect.request);
          return [{ kind: 'settled', request: effect.request }];
        }
        const { probe } = effect;
        const request = requests.get(probe.request);
        return [{ kind: 'probe', probe, blockers: request === undefined ? [] : [request.by] }];
      },
      unfinished: () => ([1, 2, 3, 4, 5].some((turn) => waitsFor(turn)) ? 'a deadlock was not detected' : undefined),
    };
  },
};

/** Children that start slowly, fail, and exceed their stop timeout. */
const supervisor: KernelSubject<SupervisorInput, SupervisorEffect> = {
  tick: TICK,
  open(random) {
    const strategy = (['one-for-one', 'one-for-all', 'rest-for-one'] as const)[random(3)]!;
    const ids = ['a', 'b', 'c'];
    const children = ids.map((id) => ({ id, stop: { kind: 'ask', timeoutMs: 500 } as const }));
    const intensity = { restartsMax: random(2) * 1_000, withinMs: 5_000 };
    const kernel = new Supervisor({ strategy, children, intensity });
    const alive = new Map<string, { readonly generation: number; isUp: boolean }>();
    let broken: string | undefined;
    let isStarted = false;
    let isDown = false;
    const observed: Kernel<SupervisorInput, SupervisorEffect> = {
      get deadline() {
        return kernel.deadline;
      },
      step(input, now, out) {
        if (!('generation' in input)) return kernel.step(input, now, out);
        const run = alive.get(input.child);
        // Ignore events from a run of the child that has already exited.
        if (run?.generation !== input.generation) return;
        kernel.step(input, now, out);
        if (input.kind === 'started') run.isUp = true;
        if (input.kind === 'exited' || input.kind === 'start-failed') alive.delete(input.child);
      },
    };
    const work = (effect: SupervisorEffect): Work<SupervisorInput>[] => {
      switch (effect.kind) {
        case 'start': {
          const { child, generation } = effect;
          if (alive.has(child)) broken ??= `${child} was started while its previous run was alive`;
          alive.set(child, { generation, isUp: false });
          return [{ ms: random(300), input: { kind: 'started', child, generation } }];
        }
        case 'stop':
        case 'kill': {
          const { kind, child, generation } = effect;
          return [
            { ms: random(kind === 'stop' ? 2_000 : 10), input: { kind: 'exited', how: 'shutdown', child, generation } },
          ];
        }
        case 'down':
          if (alive.size > 0) broken ??= `the supervisor reported down while ${[...alive.keys()]} were running`;
          if (isDown) broken ??= 'the supervisor reported down twice';
          isDown = true;
          return [];
        default:
          return [];
      }
    };
    return {
      kernel: new KernelWithWork(observed, TICK, work),
      move() {
        if (!isStarted) {
          isStarted = true;
          return { kind: 'start' };
        }
        if (random(20) === 0) return { kind: 'stop' };
        const child = ids[random(3)]!;
        const run = alive.get(child);
        return run?.isUp ? { kind: 'exited', how: 'error', child, generation: run.generation } : undefined;
      },
      isLocal: () => true,
      broken: () => broken,
      unfinished() {
        if (!isStarted || (isDown && alive.size === 0)) return undefined;
        const up = ids.filter((id) => alive.get(id)?.isUp === true);
        return up.length === ids.length && !isDown
          ? undefined
          : `the supervisor is ${kernel.phase}, and only these children run: ${up}`;
      },
    };
  },
};

type AtHost = (DirectoryInput | HostInput<number>) & { readonly at?: string };
type FromHost = (DirectoryEffect | HostEffect<number>) & { readonly at: string };

/** A directory and three hosts. An excluded host rejoins under a new name. */
const virtualActors: KernelSubject<AtHost, FromHost> = {
  tick: TICK,
  pauseMaxMs: 2_000,
  calmMs: 30_000,
  open(random) {
    const options = { partitions: 4, leaseMs: 6_000 };
    const directory = new ActorDirectory(options, Instant.of(0));
    const hosts = new Map<string, ActorHost<number>>();
    const activations = new Map<
      string,
      { readonly host: string; readonly actor: string; readonly activation: number }
    >();
    const answered = new Set<number>();
    let [runs, count] = [0, 0];
    let broken: string | undefined;
    const kernel: Kernel<AtHost, FromHost> = {
      get deadline() {
        const deadlines = [directory, ...hosts.values()].map(({ deadline }) => deadline ?? Number.POSITIVE_INFINITY);
        const next = Math.min(...deadlines);
        return next === Number.POSITIVE_INFINITY ? undefined : Instant.of(next);
      },
      step(input, now, out) {
        const deliver = (at: string, member: Kernel<never, DirectoryEffect | HostEffect<number>>): void => {
          const effects: (DirectoryEffect | HostEffect<number>)[] = [];
          member.step(input as never, now, effects);
          for (const effect of effects) out.push({ ...effect, at });
        };
        if (input.at === undefined || input.at === 'directory') deliver('directory', directory);
        for (const [name, host] of [...hosts]) if (input.at === undefined || input.at === name) deliver(name, host);
        for (const { actor, host, activation } of activations.values())
          for (const other of activations.values())
            if (other.actor === actor && other.host < host)
              if (
                hosts.get(host)?.isHeld(actor, activation, now) &&
                hosts.get(other.host)?.isHeld(actor, other.activation, now)
              )
                broken ??= `${actor} is active on both ${host} and ${other.host}`;
      },
    };
    const join = (now: number, out: AtHost[]): void => {
      runs += 1;
      const name = `host ${runs}`;
      hosts.set(name, new ActorHost({ ...options, idleMs: 1_000, actorsMax: 2 }));
      out.push({ kind: 'join', host: { id: name }, at: 'directory' }, { kind: 'start', at: name });
      void now;
    };
    const coming: AtHost[] = [];
    const work = (effect: FromHost, now: number): Work<AtHost>[] => {
      const { at } = effect;
      switch (effect.kind) {
        case 'activate': {
          const { actor, activation } = effect;
          activations.set(`${at} ${activation}`, { host: at, actor, activation });
          return [
            {
              ms: random(200),
              input: { kind: random(6) === 0 ? 'activation-failed' : 'activated', actor, activation, at },
            },
          ];
        }
        case 'deliver':
          answered.add(effect.message);
          return [
            { ms: random(200), input: { kind: 'handled', actor: effect.actor, activation: effect.activation, at } },
          ];
        case 'deactivate':
          activations.delete(`${at} ${effect.activation}`);
          return [
            { ms: random(200), input: { kind: 'deactivated', actor: effect.actor, activation: effect.activation, at } },
          ];
        case 'rejected':
          answered.add(effect.message);
          return [];
        case 'excluded': {
          hosts.delete(at);
          const next: AtHost[] = [];
          join(now, next);
          return next.map((input) => ({ ms: 10, input }));
        }
        default:
          return [];
      }
    };
    for (let i = 0; i < 3; i++) join(0, coming);
    return {
      kernel: new KernelWithWork(kernel, TICK, work),
      move() {
        const next = coming.shift();
        if (next !== undefined) return next;
        count += 1;
        const actor = `actor ${random(6)}`;
        const at = directory.ownerOf(directory.partitionOf(actor))?.host;
        if (at === undefined || !hosts.has(at)) return undefined;
        return { kind: 'message', actor, message: count, at };
      },
      answer(effect) {
        const { at } = effect;
        switch (effect.kind) {
          case 'grant':
          case 'revoke':
            return [{ kind: effect.kind, partition: effect.partition, generation: effect.generation, at: effect.host }];
          case 'renewed':
            return [{ kind: 'renewed', id: effect.id, at: effect.host }];
          case 'unknown-host':
            return [{ kind: 'unknown-host', at: effect.host }];
          case 'renew':
            return [{ kind: 'renew', host: at, id: effect.id, at: 'directory' }];
          case 'confirmed':
          case 'released':
            return [
              {
                kind: effect.kind,
                host: at,
                partition: effect.partition,
                generation: effect.generation,
                at: 'directory',
              },
            ];
          default:
            return [];
        }
      },
      broken: () => broken,
      unfinished() {
        if (directory.misplaced > 0) return `${directory.misplaced} partitions are misplaced`;
        for (let partition = 0; partition < options.partitions; partition++)
          if (!hosts.has(directory.ownerOf(partition)?.host ?? '')) return `partition ${partition} has no live owner`;
        return undefined;
      },
    };
  },
};

export const actors = {
  turns: trial(turns),
  asks: trial(asks),
  'wait-for graph': trial(waitForGraph),
  supervisor: trial(supervisor),
  'virtual actors': trial(virtualActors),
};
