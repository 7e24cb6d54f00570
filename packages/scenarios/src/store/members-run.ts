/** Measures the SWIM failure detector in a large simulated group: detection time, false positives and traffic. */
import type { SwimOptions } from '@quorate/patterns/detection';
import { parseSeed, SeededStream } from '@quorate/sim/random';
import { SwimGroup } from './swim-group.ts';

export interface MembersRunOptions {
  readonly seed: string;
  readonly members: number;
  /** Number of members to kill, one after another. */
  readonly deaths: number;
  /** Number of members that pause repeatedly, as on an overloaded machine. */
  readonly slow: number;
  readonly swim?: Partial<SwimOptions> | undefined;
}

/** The detection times for one killed member. */
export interface Detection {
  /** Time until the first member declared it dead. */
  readonly firstMs: number;
  /** Time until all members had declared it dead. */
  readonly allMs: number;
}

export interface MembersFigures {
  /** Time from startup until every member had discovered all the others. */
  readonly togetherMs: number;
  /** Traffic per member in an idle group, including IP and UDP headers. */
  readonly bytesPerSecond: number;
  readonly packetsPerSecond: number;
  readonly detections: readonly Detection[];
  /** How often a live member was declared dead, for slow and healthy members separately. */
  readonly falseAlarms: { readonly slow: number; readonly healthy: number };
}

/** Length of each idle phase: one lets gossip settle, and the next measures traffic. */
const IDLE_PHASE_MS = 60_000;
const DETECTION_TIMEOUT_MS = 120_000;
/** Length of the phase in which the slow members are paused repeatedly. */
const SLOW_PHASE_MS = 300_000;
/** A slow member alternates between running and being paused, each for a random time in this range. */
const PAUSE_RANGE_MS = { least: 1_000, most: 16_000 } as const;
const POLL_MS = 100;

/** Measures SWIM failure detection in a simulated group. Call `run` to execute it. */
export class MembersRun {
  readonly #options: MembersRunOptions;
  readonly #random: SeededStream;
  readonly #group: SwimGroup;
  readonly #names: readonly string[];
  readonly #slow: ReadonlySet<string>;
  readonly #falseAlarms = { slow: 0, healthy: 0 };
  /** Number of other members that each member knows. */
  readonly #known: Map<string, number> = new Map();
  /** The member that was just killed, and the times at which others detected it. */
  #dead: { readonly name: string; readonly seenAtMs: number[] } | undefined;

  constructor(options: MembersRunOptions) {
    this.#options = options;
    this.#random = new SeededStream(parseSeed(options.seed), 'members');
    this.#group = new SwimGroup(this.#random, options.swim);
    this.#names = Array.from({ length: options.members }, (_, at) => `10.0.${at >> 8}.${at & 255}:7600`);
    // The first three members are the seeds through which the others join, so they are never slow.
    this.#slow = new Set(this.#names.slice(3, 3 + options.slow));
    this.#group.learned = (by, { member, state, before }) => {
      if (before === undefined) this.#known.set(by, (this.#known.get(by) ?? 0) + 1);
      if (state.rank === 'dead') this.#declaredDead(member);
    };
  }

  /** Runs all measurements. `progress` receives the name of each phase. */
  run(progress: (what: string) => void = () => {}): MembersFigures {
    progress('starting all members');
    for (const name of this.#names) this.#group.start(name, this.#names.slice(0, 3));
    const togetherMs = this.#runUntilAllDiscovered();
    progress('waiting for gossip to settle');
    this.#group.run(IDLE_PHASE_MS);
    progress('measuring idle traffic');
    const sent = { packets: 0, bytes: 0 };
    this.#group.sent = sent;
    this.#group.run(IDLE_PHASE_MS);
    this.#group.sent = undefined;
    const perSecond = 1000 / IDLE_PHASE_MS / this.#names.length;
    const { deaths } = this.#options;
    const detections = this.#names.slice(this.#names.length - deaths).map((name) => {
      progress(`${name} dies`);
      return this.#detectionOf(name);
    });
    if (this.#slow.size > 0) {
      progress(`pausing ${this.#slow.size} members intermittently`);
      for (const name of this.#slow) this.#pause(name, this.#group.nowMs + SLOW_PHASE_MS);
      this.#group.run(SLOW_PHASE_MS);
    }
    return {
      togetherMs,
      bytesPerSecond: sent.bytes * perSecond,
      packetsPerSecond: sent.packets * perSecond,
      detections,
      falseAlarms: this.#falseAlarms,
    };
  }

  #declaredDead(name: string): void {
    if (name === this.#dead?.name) this.#dead.seenAtMs.push(this.#group.nowMs);
    else if (this.#group.isRunning(name)) this.#falseAlarms[this.#slow.has(name) ? 'slow' : 'healthy'] += 1;
  }

  #runUntilAllDiscovered(): number {
    const others = this.#names.length - 1;
    while (!this.#names.every((name) => this.#known.get(name) === others)) this.#group.run(POLL_MS);
    return this.#group.nowMs;
  }

  #detectionOf(name: string): Detection {
    this.#group.run(this.#random.below(1000));
    const dead = { name, seenAtMs: [] as number[] };
    const diedAtMs = this.#group.nowMs;
    this.#group.kill(name);
    this.#dead = dead;
    const all = this.#names.filter((each) => this.#group.isRunning(each)).length;
    while (dead.seenAtMs.length < all && this.#group.nowMs - diedAtMs < DETECTION_TIMEOUT_MS) this.#group.run(POLL_MS);
    const lastMs = dead.seenAtMs.length < all ? Number.POSITIVE_INFINITY : dead.seenAtMs.at(-1)!;
    return { firstMs: (dead.seenAtMs[0] ?? Number.POSITIVE_INFINITY) - diedAtMs, allMs: lastMs - diedAtMs };
  }

  #pause(name: string, untilMs: number): void {
    const { least, most } = PAUSE_RANGE_MS;
    const pauseMs = this.#random.between(least, most);
    const atMs = this.#group.nowMs + this.#random.between(least, most);
    if (atMs + pauseMs > untilMs) return;
    this.#group.at(atMs, () => {
      this.#group.pause(name, pauseMs);
      this.#group.at(atMs + pauseMs, () => this.#pause(name, untilMs));
    });
  }
}
