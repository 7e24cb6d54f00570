/**
 * Who is here: SWIM over datagrams. A member's name is the address at which it is reached, over UDP for this and over TCP for all else.
 */
import type { Address, DatagramSocket, Env } from '@quorate/env';
import { BytesError, Instant, InvariantError } from '@quorate/patterns/base';
import { type MemberState, Swim, type SwimEffect, type SwimInput, type SwimOptions } from '@quorate/patterns/detection';
import { formatAddress, isLoopback, parseAddress } from '../protocol/addresses.ts';
import { RarelyLog } from '../transport/rarely-log.ts';
import { checkedPackets, type PacketSeal } from './packet-seal.ts';
import { type PacketContext, packetsOf, readPacket } from './packets.ts';
import { ReplayGuard } from './replay-guard.ts';
import { SeedNames } from './seed-names.ts';

export interface MembersOptions {
  readonly env: Env;
  readonly listen: Address;
  /** What others are told to call. Default: where it listens. */
  readonly advertise?: Address | undefined;
  readonly clusterId: number;
  /** Some that may be there already, `host:port`. Those that do not answer are asked again from time to time. */
  readonly seeds: readonly string[];
  /** Default: a checksum. */
  readonly seal?: PacketSeal | undefined;
  /** Times and bounds of the protocol. */
  readonly swim?: Omit<Partial<SwimOptions>, 'self' | 'epoch' | 'random'> | undefined;
}

/** What is known here of a member, itself included. */
export interface MemberView {
  readonly member: string;
  readonly state: MemberState;
  /** Wall clock at which it came into this state, as far as it was told here. */
  readonly sinceMs: number;
}

export interface MemberChange {
  readonly member: string;
  readonly state: MemberState;
  readonly before: MemberState | undefined;
}

/** As many as fit into a datagram, a few times a second: so a change is known to a thousand members within two seconds. */
export const PACE: { readonly gossipMs: number; readonly maxUpdates: number } = { gossipMs: 200, maxUpdates: 24 };
/** Those that have not answered are asked again soon at first, for they may be about to start; then like all others, now and then. */
const AGAIN_MS = 500;
const AGAIN_MAX_MS = 8000;
/** When the last seed has gone: it may be back in a moment, know of nobody, and serve without the data until it is asked. */
const RECALL_MS = 500;
const RECALLS = 240;
/** Beyond those that it began with. All are asked again as long as they do not answer. */
const SEEDS_MAX = 100;
/** The version of a packet, and no packet. */
const NOTHING: Uint8Array = Uint8Array.of(1);
/** Sealed it is shorter, and what a process begins with is longer. */
const HEARD_BYTES_MAX = 48;
/** The worst delay of the event loop is seen for about a second: within this time one that is no longer is the same one. */
const SAME_DELAY_MS = 1500;
/** Two processes that tell one address would answer each other as fast as they can. */
const CLASH_MS = 1000;

export class Members {
  readonly self: string;
  readonly #options: MembersOptions;
  readonly #context: PacketContext;
  readonly #seal: PacketSeal;
  /** Undefined where anybody can seal a packet. */
  readonly #guard: ReplayGuard | undefined;
  readonly #complaints: RarelyLog;
  readonly #socket: DatagramSocket;
  readonly #names: SeedNames;
  readonly #listeners: Set<(change: MemberChange) => void> = new Set();
  readonly #renewed: Set<() => void> = new Set();
  readonly #there: Set<string> = new Set();
  readonly #since: Map<string, number> = new Map();
  readonly #out: SwimEffect[] = [];
  #seeds: readonly string[] = [];
  #swim!: Swim;
  #epoch = 0;
  #timer: Disposable | undefined;
  #again: Disposable | undefined;
  #renewal: Disposable | undefined;
  #renewedAt = Number.NEGATIVE_INFINITY;
  #answeredAt = Number.NEGATIVE_INFINITY;
  #closed = false;
  /** When this process last stood still, as far as the protocol was told, and for how long. */
  #stoodStill: { readonly at: Instant; readonly forMs: number } = {
    at: Instant.of(Number.NEGATIVE_INFINITY),
    forMs: 0,
  };

  private constructor(options: MembersOptions, socket: DatagramSocket) {
    this.#options = options;
    this.#socket = socket;
    this.#complaints = new RarelyLog(options.env);
    const { host, port } = options.advertise ?? socket.address;
    this.self = formatAddress({ host, port: port === 0 ? socket.address.port : port });
    const seal = options.seal ?? checkedPackets;
    this.#seal = seal;
    let { overheadBytes } = seal;
    if (seal.isSecret === true) {
      const random = options.env.random.stream('membership/run');
      this.#guard = new ReplayGuard(
        this.self,
        random,
        (to, packet) => socket.send(parseAddress(to), seal.seal(packet)),
        (name) => this.#answeredAs(name),
      );
      overheadBytes += ReplayGuard.overheadBytes(this.self);
    }
    this.#context = { clusterId: options.clusterId, overheadBytes };
    this.#begin(Math.max(1, Math.floor(options.env.clock.wall())), options.seeds);
    this.#names = new SeedNames(options.env, options.seeds, socket.address.host, (addresses) => this.seek(addresses));
  }

  /** Binds the port, and asks the seeds. Rejects with `NetError`. */
  static async start(options: MembersOptions): Promise<Members> {
    let members: Members | undefined;
    const socket = await options.env.net.bind(options.listen, (from, payload) => {
      if (members !== undefined) members.#receive(from, payload);
    });
    try {
      members = new Members(options, socket);
      return members;
    } catch (error) {
      socket.close();
      throw error;
    }
  }

  /** Where it listens, with the port that the system chose when 0 was asked for. */
  get address(): Address {
    return this.#socket.address;
  }

  /** All others that are there, as far as is known here; those under suspicion too. */
  get others(): ReadonlySet<string> {
    return this.#there;
  }

  /** Its seeds on other machines, as long as it knows of nobody: it may be the first, or cut off. */
  get unanswered(): readonly string[] {
    if (this.all.some(({ member }) => member !== this.self)) return [];
    const isFar = ({ host }: Address): boolean => host !== parseAddress(this.self).host && !isLoopback(host);
    return this.#options.seeds.filter((seed) => isFar(parseAddress(seed)));
  }

  /** The number of this run of this member, later than that of any run before. */
  get epoch(): number {
    return this.#epoch;
  }

  /** Whether that run of a member, this one included, is there. */
  isThere(member: string, epoch: number): boolean {
    const state = this.#swim.members.get(member);
    return state !== undefined && state.epoch === epoch && isPresent(state);
  }

  /** Of the last run of a member that is known here. */
  epochOf(member: string): number | undefined {
    return this.#swim.members.get(member)?.epoch;
  }

  /** Whether there has been that run of a member, or a later one. */
  knows(member: string, epoch: number): boolean {
    const state = this.#swim.members.get(member);
    return state !== undefined && state.epoch >= epoch;
  }

  /** How much this process distrusts itself, because it stood still or others did not answer: 0 when all is well, at most 7. It then gives others more time. */
  get healthScore(): number {
    return this.#swim.healthScore;
  }

  /** All that are known, by name: those who are there, and those who have gone within a day. */
  get all(): MemberView[] {
    const known = [...this.#swim.members.entries()];
    return known
      .map(([member, state]) => ({ member, state, sinceMs: this.#since.get(member) ?? this.#epoch }))
      .sort((a, b) => (a.member < b.member ? -1 : 1));
  }

  onChange(listener: (change: MemberChange) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Calls `listener` when this member has begun another run, with another epoch: its clock had been set back. */
  onRenewed(listener: () => void): void {
    this.#renewed.add(listener);
  }

  /** Looks for others at these addresses too, from now on. */
  seek(seeds: readonly string[]): void {
    const { seeds: first } = this.#options;
    this.#seeds = [...new Set([...first, ...seeds, ...this.#seeds])].slice(0, first.length + SEEDS_MAX);
    this.#seek(AGAIN_MS);
  }

  /** Tells others that this member goes on purpose, and ends. Idempotent. */
  close(): void {
    if (this.#closed) return;
    this.#step({ kind: 'leave' });
    this.#closed = true;
    this.#timer?.[Symbol.dispose]();
    this.#again?.[Symbol.dispose]();
    this.#renewal?.[Symbol.dispose]();
    this.#names[Symbol.dispose]();
    this.#socket.close();
  }

  /** A run of its own, with whoever is known from before. */
  #begin(epoch: number, seeds: readonly string[]): void {
    const { env, swim } = this.#options;
    const stream = env.random.stream('membership');
    this.#epoch = epoch;
    this.#swim = new Swim(
      { ...PACE, ...swim, self: this.self, epoch, random: () => stream.float() },
      env.clock.monotonic(),
    );
    this.#seeds = seeds;
    this.#seek(AGAIN_MS);
  }

  #renew(epoch: number): void {
    const { clock, timers } = this.#options.env;
    const renew = (): void => {
      this.#renewedAt = clock.monotonic();
      this.#begin(epoch, [...new Set([...this.#seeds, ...this.#there])]);
      for (const listener of this.#renewed) listener();
    };
    const due = this.#renewedAt + CLASH_MS;
    if (clock.monotonic() >= due) renew();
    else this.#renewal = timers.at(Instant.of(due), renew);
  }

  #answeredAs(name: string): void {
    const now = this.#options.env.clock.monotonic();
    if (this.#seeds.includes(name) && now < this.#answeredAt + CLASH_MS) return;
    this.#answeredAt = now;
    this.seek([name]);
  }

  #seek(againMs: number): void {
    const { clock, timers } = this.#options.env;
    this.#step({ kind: 'join', seeds: this.#seeds });
    this.#again?.[Symbol.dispose]();
    this.#again = timers.at(Instant.add(clock.monotonic(), againMs), () => {
      if (againMs <= AGAIN_MAX_MS && !this.#seeds.every((seed) => this.#isMet(seed))) this.#seek(2 * againMs);
      else if (this.unanswered.length > 0)
        this.#complaints.warn('no seed has answered, so this process is alone', {
          seeds: this.unanswered.join(),
          advice: `if others run: open the port for UDP as well as TCP, give all the same cluster, and see that they can resolve and reach ${this.self}`,
        });
    });
  }

  #recall(times: number): void {
    const isThere = (seed: string): boolean => this.#isMet(seed) || this.#there.has(this.#names.memberAt(seed));
    if (times === 0 || this.#closed || this.#seeds.some(isThere)) return;
    const { clock, timers } = this.#options.env;
    this.#again?.[Symbol.dispose]();
    this.#again = timers.at(Instant.add(clock.monotonic(), RECALL_MS), () => {
      this.#step({ kind: 'join', seeds: this.#seeds });
      this.#recall(times - 1);
    });
  }

  #isSeed(member: string): boolean {
    return this.#seeds.some((seed) => seed === member || this.#names.memberAt(seed) === member);
  }

  #isMet(seed: string): boolean {
    return seed === this.self || this.#there.has(seed);
  }

  #receive(sender: Address, sealed: Uint8Array): void {
    if (this.#closed) return;
    const opened = this.#seal.open(sealed);
    if (opened === undefined) return this.#refused(sender, sealed);
    try {
      const packet = this.#guard === undefined ? opened : this.#guard.receive(opened);
      const received = packet && readPacket(packet, this.#context);
      if (received === undefined) return;
      this.#names.heard(received.from, sender);
      this.#step({ kind: 'message', ...received });
    } catch (error) {
      if (!(error instanceof BytesError || error instanceof InvariantError)) throw error;
      this.#options.env.log.debug('a membership packet cannot be read', { reason: error.message });
    }
  }

  #note({ member, state, before }: MemberChange): void {
    // A refutation changes the state, and not what it is.
    if (before?.rank !== state.rank || before.epoch !== state.epoch)
      this.#since.set(member, this.#options.env.clock.wall());
    if (this.#since.size <= 2 * this.#swim.members.size) return;
    for (const known of this.#since.keys()) if (this.#swim.members.get(known) === undefined) this.#since.delete(known);
  }

  #refused(sender: Address, sealed: Uint8Array): void {
    const reason = this.#seal.objectionTo?.(sealed);
    if (reason === undefined) return;
    this.#complaints.warn('a process that looks for others cannot take part', { at: formatAddress(sender), reason });
    // So that it hears, too, that there is somebody with whom it has no key in common. An answer to this would be answered for ever.
    const answer = this.#seal.seal(NOTHING);
    if (sealed.length > Math.max(HEARD_BYTES_MAX, answer.length)) this.#socket.send(sender, answer);
  }

  #step(input: SwimInput): void {
    const { clock, timers } = this.#options.env;
    const now = clock.monotonic();
    this.#tellOfDelay(now);
    this.#swim.step(input, now, this.#out);
    for (const effect of this.#out.splice(0)) this.#run(effect);
    if (this.#closed) return;
    this.#timer?.[Symbol.dispose]();
    this.#timer = timers.at(this.#swim.deadline, () => this.#step({ kind: 'tick' }));
  }

  /** Before anything else is judged: what others have answered meanwhile may lie unread behind a timer that is late. */
  #tellOfDelay(now: Instant): void {
    const { env, swim } = this.#options;
    const delayMs = env.loop.delayMs();
    const stallMs = swim?.stallMs ?? swim?.directTimeoutMs ?? 500;
    const { at, forMs } = this.#stoodStill;
    if (delayMs < stallMs || (now - at < SAME_DELAY_MS && delayMs < forMs + stallMs)) return;
    this.#stoodStill = { at: now, forMs: delayMs };
    this.#swim.step({ kind: 'stalled', delayMs }, now, this.#out);
  }

  #run(effect: SwimEffect): void {
    switch (effect.kind) {
      case 'send': {
        for (const packet of packetsOf(this.self, effect.message, this.#context)) {
          if (this.#guard !== undefined) this.#guard.send(effect.to, packet);
          else this.#socket.send(parseAddress(effect.to), this.#seal.seal(packet));
        }
        return;
      }
      case 'member': {
        this.#note(effect);
        if (isPresent(effect.state)) this.#there.add(effect.member);
        else if (this.#there.delete(effect.member) && this.#isSeed(effect.member)) this.#recall(RECALLS);
        for (const listener of [...this.#listeners]) listener(effect);
        return;
      }
      case 'superseded':
        // The wall clock has been set back since an earlier run at this address.
        this.#complaints.warn('another process has used this address, or the clock was set back', {
          address: this.self,
          advice: 'where several machines have it, say with `advertise` how others reach this one',
        });
        this.#renew(effect.epoch + 1);
    }
  }
}

function isPresent({ rank }: MemberState): boolean {
  return rank === 'alive' || rank === 'suspect';
}
