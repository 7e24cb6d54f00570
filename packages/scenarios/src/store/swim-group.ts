/**
 * A lightweight simulation of a SWIM group. It runs only the protocol state machines, with the production defaults and
 * a fixed latency of 1 ms. Without codecs and sockets, it runs a thousand members at the cost of a hundred full
 * processes.
 */
import { GOSSIP_DEFAULTS, packetsOf } from '@quorate/cluster/membership';
import { Instant } from '@quorate/patterns/base';
import { Swim, type SwimEffect, type SwimInput, type SwimOptions } from '@quorate/patterns/detection';
import type { SeededStream } from '@quorate/sim/random';

const LATENCY_MS = 1;
/** IP plus UDP headers. */
const HEADER_BYTES = 28;
const CHECKSUM_BYTES = 4;

interface Running {
  readonly swim: Swim;
  /** Inputs that arrived while the member was paused. */
  readonly waiting: SwimInput[];
  isPaused: boolean;
  /** The time of the current timer. Ticks scheduled for other times are ignored. */
  tickAtMs: number;
}

type GroupEvent = { readonly to: string; readonly input: SwimInput } | (() => void);

export class SwimGroup {
  readonly #swimOptions: Partial<SwimOptions>;
  readonly #random: SeededStream;
  readonly #running: Map<string, Running> = new Map();
  /** Scheduled events by millisecond. */
  readonly #events: Map<number, GroupEvent[]> = new Map();
  readonly #out: SwimEffect[] = [];
  #nowMs = 0;
  /** If set, accumulates the traffic sent. */
  sent: { packets: number; bytes: number } | undefined;
  /** Called when a member learns of a change in another member's state. */
  learned: (by: string, effect: SwimEffect & { readonly kind: 'member' }) => void = () => {};

  constructor(random: SeededStream, swim: Partial<SwimOptions> = {}) {
    this.#random = random;
    this.#swimOptions = swim;
  }

  get nowMs(): number {
    return this.#nowMs;
  }

  isRunning(name: string): boolean {
    return this.#running.has(name);
  }

  start(name: string, seeds: readonly string[]): void {
    const options = {
      ...GOSSIP_DEFAULTS,
      ...this.#swimOptions,
      self: name,
      epoch: 1,
      random: () => this.#random.float(),
    };
    const swim = new Swim(options, Instant.of(this.#nowMs));
    this.#running.set(name, { swim, waiting: [], isPaused: false, tickAtMs: Number.POSITIVE_INFINITY });
    this.#step(name, { kind: 'join', seeds });
  }

  kill(name: string): void {
    this.#running.delete(name);
  }

  pause(name: string, forMs: number): void {
    const member = this.#running.get(name)!;
    member.isPaused = true;
    this.at(this.#nowMs + forMs, () => {
      member.isPaused = false;
      // As in a real event loop, an expired timer runs before pending input.
      this.#step(name, { kind: 'tick' });
      for (const input of member.waiting.splice(0)) this.#step(name, input);
    });
  }

  at(ms: number, event: GroupEvent): void {
    const at = Math.max(this.#nowMs + 1, Math.ceil(ms));
    this.#events.getOrInsertComputed(at, () => []).push(event);
  }

  run(forMs: number): void {
    for (const untilMs = this.#nowMs + forMs; this.#nowMs < untilMs;) {
      this.#nowMs += 1;
      const events = this.#events.get(this.#nowMs) ?? [];
      this.#events.delete(this.#nowMs);
      for (const event of events)
        if (typeof event === 'function') event();
        else this.#arrive(event.to, event.input);
    }
  }

  #arrive(name: string, input: SwimInput): void {
    const member = this.#running.get(name);
    if (member === undefined || (input.kind === 'tick' && member.tickAtMs !== this.#nowMs)) return;
    if (!member.isPaused) this.#step(name, input);
    else if (input.kind !== 'tick') member.waiting.push(input);
  }

  #step(name: string, input: SwimInput): void {
    const member = this.#running.get(name);
    if (member === undefined) return;
    member.swim.step(input, Instant.of(this.#nowMs), this.#out);
    for (const effect of this.#out.splice(0))
      if (effect.kind === 'member') this.learned(name, effect);
      else if (effect.kind === 'send') {
        if (this.sent !== undefined) this.#count(name, effect, this.sent);
        this.at(this.#nowMs + LATENCY_MS, {
          to: effect.to,
          input: { kind: 'message', from: name, message: effect.message },
        });
      }
    const tickAtMs = Math.max(this.#nowMs + 1, Math.ceil(member.swim.deadline));
    if (tickAtMs === member.tickAtMs) return;
    member.tickAtMs = tickAtMs;
    this.at(tickAtMs, { to: name, input: { kind: 'tick' } });
  }

  #count(
    name: string,
    { message }: SwimEffect & { readonly kind: 'send' },
    sent: { packets: number; bytes: number },
  ): void {
    for (const packet of packetsOf(name, message, { clusterId: 2 ** 40, overheadBytes: CHECKSUM_BYTES })) {
      sent.packets += 1;
      sent.bytes += packet.length + CHECKSUM_BYTES + HEADER_BYTES;
    }
  }
}
