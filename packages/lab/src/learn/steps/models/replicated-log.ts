/** Simulates a log with three replicas at separate sites, with disk and network latency. */
import { Instant } from '@quorate/patterns/base';
import {
  Failover,
  type FailoverEffect,
  type LogEffect,
  type LogInput,
  type LogMessage,
  LogReplica,
  type ReplicationMode,
} from '@quorate/patterns/replication';
import { parseSeed, SeededStream } from '@quorate/sim/random';
import { EventQueue } from './event-queue.ts';

const NAMES = ['a', 'b', 'c'];
const DISK_MS = 1;
const LINE = { minMs: 15, meanMs: 10 };
const COORDINATOR = 'coordinator';

interface Site {
  readonly replica: LogReplica;
  isUp: boolean;
  durable: number;
  /** Messages that must wait until the state they describe is on disk. */
  outbox: Extract<LogEffect, { kind: 'send' }>[];
}

export class ReplicatedLog {
  readonly events: EventQueue = new EventQueue();
  /** The latency of each acknowledged record. */
  readonly waits: number[] = [];
  acknowledged = 0;
  /** The leader chosen after the first one failed. */
  successor: string | undefined;
  readonly #random = new SeededStream(parseSeed('4'), 'lines');
  readonly #sites: ReadonlyMap<string, Site>;
  readonly #mode: ReplicationMode;
  readonly #askedAt: number[] = [];
  #failover: Failover | undefined;

  constructor(mode: ReplicationMode) {
    this.#mode = mode;
    this.#sites = new Map(
      NAMES.map((self) => {
        const replica = new LogReplica({ self, mode, waitMaxMs: 50, fetchTimeoutMs: 200 });
        return [self, { replica, isUp: true, durable: 0, outbox: [] }];
      }),
    );
    this.#appoint('a', 1);
    this.events.every(10, () => {
      for (const name of NAMES) this.#step(name, { kind: 'tick' });
      this.#decide({ kind: 'tick' });
    });
  }

  endOf(name: string): number {
    return this.#sites.get(name)!.replica.status.end;
  }

  append(): void {
    this.#askedAt.push(this.events.nowMs);
    this.#step('a', { kind: 'append', id: this.#askedAt.length, count: 1 });
  }

  /** Destroys the leader, and starts a failover that may lose acknowledged records. */
  destroyLeader(): void {
    this.#sites.get('a')!.isUp = false;
    const options = { generation: 2, mode: this.#mode, replicas: NAMES, inSync: NAMES, gatherMs: 100, retryMs: 100 };
    this.#failover = new Failover({ ...options, lossAfterMs: 500 });
    this.#decide({ kind: 'start' });
  }

  #appoint(leader: string, generation: number): void {
    for (const name of NAMES) {
      const inSync = { version: generation, members: NAMES };
      if (name === leader) this.#step(name, { kind: 'lead', generation, replicas: NAMES, inSync });
      else this.#step(name, { kind: 'follow', generation, leader });
    }
  }

  #step(name: string, input: LogInput): void {
    const site = this.#sites.get(name)!;
    if (!site.isUp) return;
    const out: LogEffect[] = [];
    site.replica.step(input, Instant.of(this.events.nowMs), out);
    for (const effect of out) {
      if (effect.kind === 'persist') this.events.after(DISK_MS, () => this.#persisted(name, site, effect.ticket));
      else if (effect.kind === 'acknowledged') {
        this.acknowledged += 1;
        this.waits.push(this.events.nowMs - this.#askedAt[effect.id - 1]!);
      } else if (effect.kind === 'send') {
        if (effect.after > site.durable) site.outbox.push(effect);
        else this.#send(name, effect.to, effect.message);
      }
    }
  }

  #persisted(name: string, site: Site, ticket: number): void {
    if (!site.isUp) return;
    site.durable = ticket;
    const ready = site.outbox.filter(({ after }) => after <= ticket);
    site.outbox = site.outbox.filter(({ after }) => after > ticket);
    for (const { to, message } of ready) this.#send(name, to, message);
    this.#step(name, { kind: 'persisted', ticket });
  }

  #send(from: string, to: string, message: LogMessage): void {
    this.events.after(LINE.minMs + this.#random.exponential(LINE.meanMs), () => {
      if (to === COORDINATOR) this.#decide({ kind: 'message', from, message });
      else this.#step(to, { kind: 'message', from, message });
    });
  }

  #decide(input: Parameters<Failover['step']>[0]): void {
    const out: FailoverEffect[] = [];
    this.#failover?.step(input, Instant.of(this.events.nowMs), out);
    for (const effect of out) {
      if (effect.kind === 'send') this.#send(COORDINATOR, effect.to, effect.message);
      else if (effect.kind === 'chosen') this.successor = effect.leader;
    }
  }
}
