import { Instant, type Kernel, type KernelSubject } from '@quorate/patterns/base';
import {
  Failover,
  type FailoverEffect,
  type LogEffect,
  type LogInput,
  type LogMessage,
  LogReplica,
} from '@quorate/patterns/replication';

const names = ['a', 'b', 'c'];
const mode = { kind: 'semi-synchronous', followers: 1 } as const;

/** `values` carries the record contents, which the kernels themselves never see. */
type Input = (LogInput | { readonly kind: 'fail-over' }) & {
  readonly at?: string;
  readonly values?: readonly number[];
};
type Effect = (LogEffect | FailoverEffect) & { readonly at: string; readonly values?: readonly number[] };

class Replica {
  readonly kernel: LogReplica;
  start = 0;
  records: number[] = [];

  constructor(self: string) {
    this.kernel = new LogReplica({ self, mode, batchMax: 3 });
  }

  persist({ truncateTo, restartAt, records }: LogEffect & { kind: 'persist' }, input: Input): void {
    if (truncateTo !== undefined) this.records.length = truncateTo - this.start;
    if (restartAt !== undefined) [this.start, this.records] = [restartAt, []];
    if (records === undefined) return;
    const message = input.kind === 'message' && input.message.kind === 'records' ? input.message : undefined;
    const skipped = message === undefined ? 0 : records.first - message.from;
    this.records.push(...(input.values ?? []).slice(skipped, skipped + records.count));
  }
}

/** Three log replicas, with failovers at random times. */
export const replicatedLog: KernelSubject<Input, Effect> = {
  calmMs: 30_000,
  pauseMaxMs: 4_000,
  open(random) {
    const replicas = new Map(names.map((name) => [name, new Replica(name)]));
    const shown: number[] = [];
    const appended = new Map<number, string>();
    let generation = 0;
    let failover: Failover | undefined;
    let count = 0;
    let broken: string | undefined;
    const hear = (effect: LogEffect, at: string): void => {
      const { start, records } = replicas.get(at)!;
      if (effect.kind === 'lost') broken ??= `records from ${effect.from} on are lost at ${at}`;
      if (effect.kind === 'acknowledged' || effect.kind === 'unknown' || effect.kind === 'refused') {
        if (appended.get(effect.id) !== 'open') broken ??= `append ${effect.id} completed twice`;
        appended.set(effect.id, effect.kind);
      }
      if (effect.kind === 'acknowledged' && records[effect.first - start] !== effect.id)
        broken ??= `append ${effect.id} was acknowledged at index ${effect.first}, which holds ${records[effect.first - start]}`;
      if (effect.kind !== 'high-water-mark') return;
      for (let index = start; index < effect.index; index++) {
        const value = records[index - start]!;
        shown[index] ??= value;
        if (shown[index] !== value)
          broken ??= `${at} exposes ${value} at index ${index}, where ${shown[index]} was committed`;
      }
    };
    const kernel: Kernel<Input, Effect> = {
      get deadline() {
        const members = [...replicas.values()].map((replica) => replica.kernel.deadline);
        const next = Math.min(
          ...[failover?.deadline, ...members].map((deadline) => deadline ?? Number.POSITIVE_INFINITY),
        );
        return next === Number.POSITIVE_INFINITY ? undefined : Instant.of(next);
      },
      step(input, now, out) {
        if (input.kind === 'fail-over') {
          const next = new Failover({ generation: generation + 1, mode, replicas: names, gatherMs: 100, retryMs: 250 });
          const effects: FailoverEffect[] = [];
          next.step({ kind: 'start' }, now, effects);
          failover = next;
          generation += 1;
          for (const effect of effects) out.push({ ...effect, at: `failover ${generation}` });
          return;
        }
        if (failover !== undefined && (input.at === `failover ${generation}` || input.kind === 'tick')) {
          const effects: FailoverEffect[] = [];
          if (input.kind === 'message' || input.kind === 'tick') failover.step(input, now, effects);
          for (const effect of effects) out.push({ ...effect, at: `failover ${generation}` });
        }
        for (const [at, replica] of replicas) {
          if (input.at !== undefined && input.at !== at) continue;
          const effects: LogEffect[] = [];
          replica.kernel.step(input, now, effects);
          for (const effect of effects) {
            if (effect.kind === 'persist') replica.persist(effect, input);
            hear(effect, at);
            const message: LogMessage | undefined = effect.kind === 'send' ? effect.message : undefined;
            if (message?.kind !== 'records') out.push({ ...effect, at });
            else {
              const from = message.from - replica.start;
              out.push({ ...effect, at, values: replica.records.slice(from, from + message.count) });
            }
          }
        }
      },
    };
    return {
      kernel,
      move() {
        if (generation === 0 || random(20) === 0) return { kind: 'fail-over' };
        const leader = names.find((name) => replicas.get(name)!.kernel.status.role === 'leader');
        count += 1;
        appended.set(count, 'open');
        return { kind: 'append', id: count, count: 1, values: [count], at: leader ?? 'a' };
      },
      isLocal: ({ kind }) => kind !== 'send',
      answer(effect) {
        if (effect.kind === 'persist') return [{ kind: 'persisted', ticket: effect.ticket, at: effect.at }];
        if (effect.kind === 'send') {
          const input: Input = { kind: 'message', from: effect.at, message: effect.message, at: effect.to };
          return [effect.values === undefined ? input : { ...input, values: effect.values }];
        }
        if (effect.kind !== 'chosen') return [];
        const { leader } = effect;
        return names.map((at) =>
          at === leader
            ? { kind: 'lead', generation: effect.generation, replicas: names, at }
            : { kind: 'follow', generation: effect.generation, leader, at },
        );
      },
      broken: () => broken,
      unfinished() {
        if (generation === 0) return undefined;
        const leader = names.find((name) => replicas.get(name)!.kernel.status.role === 'leader');
        if (leader === undefined) return 'there is no leader';
        const { end } = replicas.get(leader)!.kernel.status;
        for (const [
          name,
          {
            kernel: { status },
          },
        ] of replicas)
          if (status.highWaterMark !== end)
            return `the high-water mark of ${name} is ${status.highWaterMark}, but the log of ${leader} ends at ${end}`;
        for (const [id, how] of appended) {
          if (how === 'open') return `append ${id} did not complete`;
          if (how === 'acknowledged' && !shown.includes(id)) return `append ${id} was acknowledged but lost`;
        }
        return undefined;
      },
    };
  },
};
