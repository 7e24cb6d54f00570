/**
 * Manages the connections to the cluster's members, and chooses the one that requests go to: the leader, once it is
 * known.
 *
 * The client never waits for a single address. Until a server responds, it dials another address every `STAGGER_MS` and
 * uses the first that does. It switches to another server only once that connection is open. If the leader is
 * unreachable from here, requests carry `FORWARD` and go through another member.
 */
import type { Address, Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import { formatAddress } from '../../protocol/addresses.ts';
import { CoreError } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import { ReconnectBackoff } from '../../protocol/reconnect-backoff.ts';
import type { Endpoints } from './endpoints.ts';
import { LeaderCheck } from './leader-check.ts';
import { LinkWatchdog } from './link-watchdog.ts';
import { type Dial, type LinkOwner, type Login, ServerLink } from './server-link.ts';

/** Consecutive leader redirects to follow before backing off. */
const REDIRECTS_MAX = 8;
/** How long requests are forwarded before the leader is dialled again. Doubles each time that fails. */
const FORWARD_MS = 2000;
const FORWARD_MAX_MS = 16_000;
/** How long requests wait for a first connection to the leader before they are forwarded through another server. */
const LEADER_DIAL_MS = 250;
/** Delay between dialling addresses while none has responded. */
const STAGGER_MS = 250;
/** Backoff for servers at their client limit. Each connection attempt costs them about as much as a request. */
const FULL_FIRST_MS = 200;
const FULL_MAX_MS = 5000;
/** Another server is dialled once the chosen one has been silent for this many watchdog ticks (100 ms each). */
const SUSPICIOUS_TICKS = 10;

export interface ServersOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'tasks' | 'random'>;
  readonly dial: Dial;
  readonly endpoints: Endpoints;
  readonly clientId: string;
  readonly login?: Login | undefined;
  /** 0 accepts any cluster. */
  readonly clusterId: number;
  /** Whether a member may serve this client. The others are tried again later. */
  readonly isTrusted?: ((member: number) => boolean) | undefined;
  /** Asks a server for the leader's id. */
  readonly findLeader: (witness: ServerLink) => Promise<number | undefined>;
}

export interface ServersOwner {
  /** Receives a response. See `LinkOwner.item`. */
  item(link: ServerLink, id: number, status: number, payload: Uint8Array, start: number, end: number): void;
  /** A different server has been chosen, and requests may be sent. */
  opened(): void;
  /** Waiting calls should be sent again, after a backoff or a redirect. */
  resend(): void;
  /** The connection has closed. */
  lost(link: ServerLink, error: CoreError): void;
  /** Every server has refused this client permanently. */
  permanentFailure(error: CoreError): void;
  /** Called on each watchdog tick. Returns the connections in use, and a test for those that owe a response. */
  look(): { readonly used: ReadonlySet<ServerLink>; readonly expecting: (link: ServerLink) => boolean };
}

export class Servers implements LinkOwner, Disposable {
  readonly #options: ServersOptions;
  readonly #owner: ServersOwner;
  readonly #links: Map<string, ServerLink> = new Map();
  readonly #watchdog: LinkWatchdog;
  readonly #leaderCheck: LeaderCheck;
  readonly #pauses: ReconnectBackoff;
  readonly #fullPauses: ReconnectBackoff;
  /** Servers that refused this client with a permanent error, by address. */
  readonly #permanentFailure: Map<string, CoreError> = new Map();
  /** The connection that requests go to. It was open when it was chosen. */
  #chosen: ServerLink | undefined;
  /** The address to switch to as soon as its connection opens. */
  #wanted: string | undefined;
  /** The cluster id of the chosen server. Fixed once `#settled` is true. */
  #clusterId: number;
  /**
   * Whether the cluster id is final, because it was configured or a leader has served a request. Until then the first
   * server reached may belong to another cluster, for example after a restore from another backup.
   */
  #settled: boolean;
  #redirects = 0;
  /** Whether a redirect was already followed in this event-loop turn. Later redirects in the turn are outdated. */
  #following = false;
  /** Whether there was a failure since the last successful response, or no such response yet. */
  #troubled = true;
  /** Connection failures since the last successful connection. */
  #failures = 0;
  #forwardUntil: Instant = Instant.of(Number.NEGATIVE_INFINITY);
  #forwardMs = FORWARD_MS;
  /** The timer during which requests wait for the leader's connection to open. */
  #approaching: Disposable | undefined;
  #retry: Disposable | undefined;
  #search: Disposable | undefined;
  #lastError: CoreError | undefined;
  /** The last `no-leader` error, until a request succeeds. */
  #leaderless: CoreError | undefined;
  #stopped = false;

  constructor(options: ServersOptions, owner: ServersOwner) {
    this.#options = options;
    this.#owner = owner;
    this.#clusterId = options.clusterId;
    this.#settled = options.clusterId !== 0;
    this.#leaderCheck = new LeaderCheck(options.findLeader);
    this.#pauses = new ReconnectBackoff(options.env.random.stream('client-backoff'), 10, 500);
    this.#fullPauses = new ReconnectBackoff(options.env.random.stream('client-full'), FULL_FIRST_MS, FULL_MAX_MS);
    this.#watchdog = new LinkWatchdog(options.env, () => this.#look());
    this.#searchOn();
  }

  /** The connection that requests go to, or `undefined` while there is none. */
  get open(): ServerLink | undefined {
    return this.#chosen?.open === true ? this.#chosen : undefined;
  }

  get clusterId(): number {
    return this.#clusterId;
  }

  /** Whether requests should ask a follower to forward them to the leader. */
  get forwarding(): boolean {
    return this.#now < this.#forwardUntil;
  }

  /**
   * The likeliest reason for a timeout: no leader, a permanent refusal, or the last error. `undefined` if there is
   * none.
   */
  get trouble(): CoreError | undefined {
    const [refusal] = this.#permanentFailure.values();
    return this.#leaderless ?? refusal ?? this.#lastError;
  }

  get #now(): Instant {
    return this.#options.env.clock.monotonic();
  }

  #after(ms: number, fn: () => void): Disposable {
    return this.#options.env.timers.at(Instant.add(this.#now, ms), fn);
  }

  /** Records a response that only a cluster with a leader can give. */
  succeeded(link: ServerLink): void {
    if (!this.#troubled) return;
    if (!this.#settled) this.#settle(link);
    this.#troubled = false;
    this.#redirects = 0;
    this.#lastError = undefined;
    this.#leaderless = undefined;
    this.#pauses.reset();
  }

  #settle({ welcome }: ServerLink): void {
    this.#settled = true;
    this.#clusterId = welcome!.clusterId;
    for (const link of [...this.#links.values()]) if (link.open && this.#isOtherCluster(link)) this.#dismiss(link);
  }

  #isOtherCluster({ welcome }: ServerLink): boolean {
    return this.#settled && welcome!.clusterId !== this.#clusterId;
  }

  #dismiss(link: ServerLink): void {
    const message = `${formatAddress(link.address)} belongs to cluster ${link.welcome!.clusterId}, and not to cluster ${this.#clusterId}`;
    link.fail(new CoreError('wrong-cluster', message));
  }

  /** Handles a refusal by switching to `leader` if known, or to another server after a backoff. `resend` follows. */
  failed(error: CoreError, leader: Address | undefined): void {
    this.#lastError = error;
    if (error.code === 'no-leader') this.#leaderless = error;
    this.#troubled = true;
    if (leader === undefined || !this.#follow(leader)) this.retryLater();
  }

  /** Follows a redirect. Returns `false` after too many in a row. */
  #follow(leader: Address): boolean {
    if (this.#approaching !== undefined) return true;
    if (this.#following) {
      this.#owner.resend();
      return true;
    }
    if (this.#redirects >= REDIRECTS_MAX) return false;
    this.#redirects += 1;
    this.#following = true;
    this.#options.env.tasks.defer(() => {
      this.#following = false;
    });
    const key = formatAddress(leader);
    const link = this.#links.get(key);
    if (link?.open === true) this.#choose(link);
    else this.#approach(key, leader);
    return true;
  }

  /**
   * Dials the leader. Requests are forwarded if that takes too long, or immediately if its address failed last time.
   */
  #approach(key: string, leader: Address): void {
    this.#wanted = key;
    this.#dial(leader);
    if (this.#options.endpoints.hasFailed(key)) this.#forward();
    else this.#approaching ??= this.#after(LEADER_DIAL_MS, () => this.#forward());
  }

  #forward(): void {
    this.#approached();
    this.#forwardUntil = Instant.add(this.#now, this.#forwardMs);
    this.#owner.resend();
  }

  #approached(): void {
    this.#approaching?.[Symbol.dispose]();
    this.#approaching = undefined;
  }

  /** Switches to another server after a backoff. */
  retryLater(): void {
    this.#afterPause(() => {
      this.#redirects = 0;
      // This server may be partitioned from the others. Keep using it only until another one connects.
      if (this.open !== undefined) this.#prepareAnother();
    });
  }

  /** Retries on the same server after a backoff, because it is overloaded, for example after a restart. */
  overloaded(error: CoreError): void {
    this.#lastError = error;
    this.#afterPause(() => {});
  }

  /** Runs `prepare` after a backoff, then `resend`. */
  #afterPause(prepare: () => void): void {
    if (this.#retry !== undefined || this.#stopped) return;
    this.#troubled = true;
    this.#retry = this.#after(this.#pauses.next(), () => {
      this.#retry = undefined;
      prepare();
      this.#owner.resend();
    });
  }

  /** Switches to another server, now or as soon as it connects. */
  #prepareAnother(): void {
    const address = this.#options.endpoints.next((key) => key === formatAddress(this.#chosen!.address));
    if (address === undefined) return;
    const key = formatAddress(address);
    const link = this.#links.get(key);
    if (link?.open === true) return this.#choose(link);
    this.#wanted = key;
    this.#dial(address);
  }

  #choose(link: ServerLink): void {
    this.#wanted = undefined;
    this.#approached();
    this.#search?.[Symbol.dispose]();
    this.#search = undefined;
    if (this.#chosen === link) return this.#owner.resend();
    this.#chosen = link;
    if (!this.#settled) this.#clusterId = link.welcome!.clusterId;
    this.#forwardUntil = Instant.of(Number.NEGATIVE_INFINITY);
    this.#owner.opened();
  }

  /** Dials one more address, and schedules the next in case this one is slow. Runs while no server is chosen. */
  #searchOn(): void {
    const address = this.#options.endpoints.next((key) => this.#links.has(key));
    if (address !== undefined) this.#dial(address);
    this.#searchLater(STAGGER_MS);
  }

  #searchLater(ms: number): void {
    this.#search?.[Symbol.dispose]();
    this.#search = this.#after(ms, () => this.#searchOn());
  }

  #dial(address: Address): void {
    const key = formatAddress(address);
    if (this.#links.has(key)) return;
    const { env, dial, clientId, login } = this.#options;
    const clusterId = this.#settled ? this.#clusterId : 0;
    this.#links.set(key, new ServerLink({ env, dial, address, clientId, clusterId, login }, this));
  }

  // --- Events from the connections

  item(link: ServerLink, id: number, status: number, payload: Uint8Array, start: number, end: number): void {
    this.#owner.item(link, id, status, payload, start, end);
  }

  opened(link: ServerLink): void {
    const key = formatAddress(link.address);
    // The connection may have been dialled before the cluster id was known.
    if (this.#isOtherCluster(link)) return this.#dismiss(link);
    if (this.#options.isTrusted?.(link.welcome!.nodeId) === false) {
      const detail = `${key} is not known to have the history of this client's node`;
      return link.fail(coreError('unavailable', { detail }));
    }
    this.#failures = 0;
    this.#fullPauses.reset();
    this.#permanentFailure.clear();
    this.#options.endpoints.answered(key);
    if (key === this.#wanted) this.#forwardMs = FORWARD_MS;
    if (key === this.#wanted || this.open === undefined || this.#doubtful) this.#choose(link);
    this.#askAboutLeader();
  }

  closed(link: ServerLink, error: CoreError): void {
    const key = formatAddress(link.address);
    if (this.#links.get(key) !== link) return this.#owner.lost(link, error);
    this.#links.delete(key);
    this.#lastError = error;
    this.#troubled = true;
    this.#owner.lost(link, error);
    if (!error.retryable && this.#permanentFailure.set(key, error).size >= this.#options.endpoints.count)
      this.#owner.permanentFailure(error);
    if (this.#stopped) return;
    this.#options.endpoints.failed(key);
    if (key === this.#wanted) this.#notThere();
    if (link === this.#chosen) this.#chosen = undefined;
    if (this.open === undefined) this.#goElsewhere(link.full ? this.#fullPauses : this.#pauses);
    // Resend the closed connection's calls to the server that is now chosen.
    else this.#owner.resend();
  }

  /** Handles a failed dial of the wanted server. If it was the leader, requests are forwarded for a while. */
  #notThere(): void {
    this.#wanted = undefined;
    if (this.#approaching === undefined && !this.forwarding) return;
    this.#forward();
    this.#forwardMs = Math.min(FORWARD_MAX_MS, this.#forwardMs * 2);
  }

  #goElsewhere(pauses: ReconnectBackoff): void {
    for (const link of this.#links.values()) if (link.open) return this.#choose(link);
    this.#failures += 1;
    if (this.#failures < this.#options.endpoints.count) this.#searchOn();
    else this.#searchLater(pauses.next());
  }

  /** Whether the chosen server has been silent for suspiciously long. */
  get #doubtful(): boolean {
    return this.#chosen !== undefined && this.#chosen.silentTicks >= SUSPICIOUS_TICKS;
  }

  /** Runs on each watchdog tick. Drops connections that stay silent, and closes unused ones. */
  #look(): void {
    const { used, expecting } = this.#owner.look();
    const calm = !this.#doubtful && this.#leaderCheck.suspect(this.#links.values()) === undefined;
    for (const link of [...this.#links.values()]) {
      if (link.open && link !== this.#chosen && !used.has(link) && calm) this.#retire(link);
      else this.#watchdog.look(link, expecting(link));
    }
    if (this.#doubtful) this.#prepareAnother();
    this.#askAboutLeader();
  }

  /** If the leader is silent, asks another server whether it was replaced, dialling one if necessary. */
  #askAboutLeader(): void {
    const links = [...this.#links.values()];
    const suspect = this.#leaderCheck.suspect(links);
    if (suspect === undefined) return;
    const witness = links.find((link) => link.open && link !== suspect && link.silentTicks === 0);
    if (witness !== undefined) return void this.#leaderCheck.ask(witness, suspect);
    const address = this.#options.endpoints.next((key) => this.#links.has(key));
    if (address !== undefined) this.#dial(address);
  }

  /**
   * Closes an unused connection gracefully. It is forgotten first, so that the server can be dialled again meanwhile.
   */
  #retire(link: ServerLink): void {
    this.#links.delete(formatAddress(link.address));
    link.close();
  }

  [Symbol.dispose](): void {
    this.#stopped = true;
    this.#retry?.[Symbol.dispose]();
    this.#search?.[Symbol.dispose]();
    this.#approached();
    this.#watchdog[Symbol.dispose]();
    for (const link of [...this.#links.values()]) link.close();
  }
}
