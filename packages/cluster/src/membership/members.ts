import type { Address, DatagramSocket, Env } from '@quorate/env';
import { after } from '@quorate/env/async';
import { BytesError, Instant, InvariantError } from '@quorate/patterns/base';
import { type MemberState, Swim, type SwimEffect, type SwimInput, type SwimOptions } from '@quorate/patterns/detection';
import { formatAddress, isLoopback, parseAddress } from '../protocol/addresses.ts';
import { RateLimitedLog } from '../transport/rate-limited-log.ts';
import { checkedPackets, type PacketSeal } from './packet-seal.ts';
import { type PacketContext, packetsOf, readPacket } from './packets.ts';
import { ReplayGuard } from './replay-guard.ts';
import { SeedNames } from './seed-names.ts';

/** Options for {@link Members}. */
export interface MembersOptions {
  readonly env: Env;
  readonly listen: Address;
  /** The address to announce to other members. Default: the listening address. */
  readonly advertise?: Address | undefined;
  readonly clusterId: number;
  /** The `host:port` of members to contact first. Seeds that do not respond are retried periodically. */
  readonly seeds: readonly string[];
  /** Protects packets. Default: a checksum only. */
  readonly seal?: PacketSeal | undefined;
  /** The SWIM protocol's timeouts and limits. */
  readonly swim?: Omit<Partial<SwimOptions>, 'self' | 'epoch' | 'random'> | undefined;
}

/** This process's view of one member, which may be itself. */
export interface MemberView {
  readonly member: string;
  readonly state: MemberState;
  /** The wall-clock time at which this process learned of the member's current state. */
  readonly sinceMs: number;
}

/** A change of a member's state. `before` is `undefined` for a new member. */
export interface MemberChange {
  readonly member: string;
  readonly state: MemberState;
  readonly before: MemberState | undefined;
}

/**
 * The default gossip rate: a full datagram five times a second, so that a change reaches 1,000 members within 2
 * seconds.
 */
export const GOSSIP_DEFAULTS: { readonly gossipMs: number; readonly maxUpdates: number } = {
  gossipMs: 200,
  maxUpdates: 24,
};
/** Backoff for seeds that have not responded. It starts short, because they may be about to start. */
const AGAIN_MS = 500;
const AGAIN_MAX_MS = 8000;
/**
 * After the last seed is lost, the seeds are contacted at this interval, up to `RECALLS` times. A restarted seed knows
 * no members, and would serve without data until it is contacted.
 */
const RECALL_MS = 500;
const RECALLS = 240;
/** Maximum number of discovered seeds, in addition to the configured ones. */
const SEEDS_MAX = 100;
/**
 * A packet with only a version byte. It is the reply to a packet that cannot be opened, so that its sender also notices
 * the key mismatch.
 */
const NOTHING: Uint8Array = Uint8Array.of(1);
/** Only rejected packets longer than this get a reply. A sealed `NOTHING` is shorter, and a real packet is longer. */
const HEARD_BYTES_MAX = 48;
/** The event loop reports its worst delay for about a second, so a similar delay within this time is the same pause. */
const SAME_DELAY_MS = 1500;
/** Rate-limits reactions to an address conflict, which two processes would otherwise repeat in a tight loop. */
const CLASH_MS = 1000;

/** Group membership by SWIM over UDP. A member's name is its address, which it also uses for TCP. */
export class Members {
  readonly self: string;
  readonly #options: MembersOptions;
  readonly #context: PacketContext;
  readonly #seal: PacketSeal;
  /** Absent without a shared key, because anyone could forge packets then. */
  readonly #guard: ReplayGuard | undefined;
  readonly #complaints: RateLimitedLog;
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
  /** The time and duration of this process's last pause that was reported to the protocol. */
  #lastPause: { readonly at: Instant; readonly forMs: number } = {
    at: Instant.of(Number.NEGATIVE_INFINITY),
    forMs: 0,
  };

  private constructor(options: MembersOptions, socket: DatagramSocket) {
    this.#options = options;
    this.#socket = socket;
    this.#complaints = new RateLimitedLog(options.env);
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

  /** Binds the port and contacts the seeds. Rejects with `NetError`. */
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

  /** The listening address, with the actual port if 0 was configured. */
  get address(): Address {
    return this.#socket.address;
  }

  /** The other members that are alive or suspected. */
  get others(): ReadonlySet<string> {
    return this.#there;
  }

  /** The seeds on other machines, if no other member is known. This process may then be the first, or partitioned. */
  get unanswered(): readonly string[] {
    if (this.all.some(({ member }) => member !== this.self)) return [];
    const isFar = ({ host }: Address): boolean => host !== parseAddress(this.self).host && !isLoopback(host);
    return this.#options.seeds.filter((seed) => isFar(parseAddress(seed)));
  }

  /** Identifies this run of the process, from start to exit. It is higher than any earlier epoch at this address. */
  get epoch(): number {
    return this.#epoch;
  }

  /** Whether that run of a member, possibly this one, is alive or suspected. */
  isThere(member: string, epoch: number): boolean {
    const state = this.#swim.members.get(member);
    return state !== undefined && state.epoch === epoch && isPresent(state);
  }

  /** The epoch of the latest known run of a member. */
  epochOf(member: string): number | undefined {
    return this.#swim.members.get(member)?.epoch;
  }

  /** Whether that run of a member, or a later one, is known. */
  knows(member: string, epoch: number): boolean {
    const state = this.#swim.members.get(member);
    return state !== undefined && state.epoch >= epoch;
  }

  /**
   * The local health score, from 0 (healthy) to 7. It rises after pauses and missed responses, and lengthens the
   * timeouts for other members.
   */
  get healthScore(): number {
    return this.#swim.healthScore;
  }

  /** All known members sorted by name, including those that left or failed within the last day. */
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

  /** Calls `listener` when this member takes a new epoch, for example because its clock was set back. */
  onRenewed(listener: () => void): void {
    this.#renewed.add(listener);
  }

  /** Adds seed addresses and contacts them. */
  seek(seeds: readonly string[]): void {
    const { seeds: first } = this.#options;
    this.#seeds = [...new Set([...first, ...seeds, ...this.#seeds])].slice(0, first.length + SEEDS_MAX);
    this.#seek(AGAIN_MS);
  }

  /** Announces that this member is leaving, and stops. Idempotent. */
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

  /** Starts the protocol with a new epoch. */
  #begin(epoch: number, seeds: readonly string[]): void {
    const { env, swim } = this.#options;
    const stream = env.random.stream('membership');
    this.#epoch = epoch;
    this.#swim = new Swim(
      { ...GOSSIP_DEFAULTS, ...swim, self: this.self, epoch, random: () => stream.float() },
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
    this.#step({ kind: 'join', seeds: this.#seeds });
    this.#again?.[Symbol.dispose]();
    this.#again = after(this.#options.env, againMs, () => {
      if (againMs <= AGAIN_MAX_MS && !this.#seeds.every((seed) => this.#isMet(seed))) this.#seek(2 * againMs);
      else if (this.unanswered.length > 0)
        this.#complaints.warn('no seed has answered, so this process is alone', {
          seeds: this.unanswered.join(),
          advice: `if other processes are running: open the port for UDP as well as TCP, set the same cluster on all, and check that they can resolve and reach ${this.self}`,
        });
    });
  }

  #recall(times: number): void {
    const isThere = (seed: string): boolean => this.#isMet(seed) || this.#there.has(this.#names.memberAt(seed));
    if (times === 0 || this.#closed || this.#seeds.some(isThere)) return;
    this.#again?.[Symbol.dispose]();
    this.#again = after(this.#options.env, RECALL_MS, () => {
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
      this.#options.env.log.debug('ignoring a malformed membership packet', { reason: error.message });
    }
  }

  #note({ member, state, before }: MemberChange): void {
    // A refutation changes only the sequence number, so it does not reset the time.
    if (before?.rank !== state.rank || before.epoch !== state.epoch)
      this.#since.set(member, this.#options.env.clock.wall());
    if (this.#since.size <= 2 * this.#swim.members.size) return;
    for (const known of this.#since.keys()) if (this.#swim.members.get(known) === undefined) this.#since.delete(known);
  }

  #refused(sender: Address, sealed: Uint8Array): void {
    const reason = this.#seal.objectionTo?.(sealed);
    if (reason === undefined) return;
    this.#complaints.warn('rejected a membership packet from another process', { at: formatAddress(sender), reason });
    // Reply, so that the sender also logs the key mismatch. Never reply to such a reply, or the two would loop.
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

  /** Reports an event-loop pause before any timeout is evaluated, because responses may be waiting unread. */
  #tellOfDelay(now: Instant): void {
    const { env, swim } = this.#options;
    const delayMs = env.loop.delayMs();
    const stallMs = swim?.stallMs ?? swim?.directTimeoutMs ?? 500;
    const { at, forMs } = this.#lastPause;
    if (delayMs < stallMs || (now - at < SAME_DELAY_MS && delayMs < forMs + stallMs)) return;
    this.#lastPause = { at: now, forMs: delayMs };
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
        // An earlier run at this address had a higher epoch, for example because the clock was set back.
        this.#complaints.warn('another process has used this address, or the clock was set back', {
          address: this.self,
          advice: 'if several machines have this address, set `advertise` to one that reaches only this machine',
        });
        this.#renew(effect.epoch + 1);
    }
  }
}

function isPresent({ rank }: MemberState): boolean {
  return rank === 'alive' || rank === 'suspect';
}
