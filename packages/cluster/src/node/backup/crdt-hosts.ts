/**
 * Tells the members which of them have CRDT stores. A host announces its data address on each new connection, and the
 * other hosts contact it there. A member without stores refuses a backup that would lack them. It stores the list of
 * hosts, because a host may be down at the time of a backup.
 */
import type { Env } from '@quorate/env';
import { after, sleep } from '@quorate/env/async';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { findAddress } from '../../protocol/addresses.ts';
import type { MemberRecord } from '../../protocol/requests.ts';
import { readText, replaceText } from '../../storage/text-file.ts';
import { Channels } from '../../transport/channels.ts';
import type { PeerTransport } from '../../transport/types.ts';

const FILE = 'crdt-hosts.txt';
const EMPTY = new Uint8Array(0);
const TIMEOUT_MS = 1000;
const POLL_MS = 10;
const HISTORY_POLL_MS = 100;

interface CrdtHostsParts {
  readonly env: Pick<Env, 'clock' | 'timers' | 'disk' | 'log'>;
  readonly directory: string;
  readonly transport: PeerTransport & { sharesHistory(peer: NodeId): boolean };
  readonly isHost: boolean;
  readonly members: () => readonly MemberRecord[];
}

/**
 * How the CRDT stores of a member find those of the others. An address is passed on only once its member is known to
 * have this one's history, because stores that have met keep sharing their data.
 */
export interface CrdtPeers {
  /** Whether a connected member has announced an address, even if its history is not known yet. */
  readonly hasAny: boolean;
  /** Resolves with the known data addresses once all other members have responded, or after a second. */
  addresses(): Promise<string[]>;
  /** Publishes this member's data address. Calls `seek` with those of the others, now and whenever one is announced. */
  announce(address: string, seek: (addresses: readonly string[]) => void): void;
}

export class CrdtHosts implements CrdtPeers {
  readonly #parts: CrdtHostsParts;
  /** What the members have said since this one started. It overrides the file. */
  readonly #heard: Map<number, boolean> = new Map();
  /** By member. Undefined if it has no stores, has not started them, or runs a release that does not tell. */
  readonly #addresses: Map<number, string | undefined> = new Map();
  #ownAddress: Uint8Array = EMPTY;
  /** The members whose latest announcement has not been passed to `#seek`. */
  readonly #unsought: Set<number> = new Set();
  #timer: Disposable | undefined;
  #isClosed = false;
  #seek: ((addresses: readonly string[]) => void) | undefined;
  /** The hosts in the file. Undefined until it has been read. */
  #stored: ReadonlySet<number> | undefined;
  /** Reads and writes of the file, one after the other. */
  #disk: Promise<unknown> = Promise.resolve();

  constructor(parts: CrdtHostsParts) {
    this.#parts = parts;
    const { transport, isHost } = parts;
    transport.answer(Channels.crdtHosts, (_from, _payload, reply) =>
      reply(Uint8Array.of(Number(isHost), ...this.#ownAddress)),
    );
    transport.receive(Channels.crdtHosts, (from, address) => this.#hear(from, true, address));
    if (!isHost) return;
    transport.onReachable((peer, isReachable) => {
      if (!isReachable) return void this.#addresses.delete(peer);
      transport.send(peer, Channels.crdtHosts, 'urgent', this.#ownAddress);
      void this.#ask(peer);
    });
  }

  async addresses(): Promise<string[]> {
    const { env, members, transport } = this.#parts;
    const hasResponded = ({ id }: MemberRecord): boolean => id === transport.self || this.#addresses.has(id);
    const deadline = env.clock.monotonic() + TIMEOUT_MS;
    // The list is empty while this node is joining.
    while (!(members().length > 0 && members().every(hasResponded)) && env.clock.monotonic() < deadline)
      await sleep(env, POLL_MS);
    const peers = [...this.#addresses].filter(([peer]) => transport.sharesHistory(peer as NodeId));
    return peers.flatMap(([, address]) => address ?? []);
  }

  announce(address: string, seek: (addresses: readonly string[]) => void): void {
    const { transport, members } = this.#parts;
    this.#ownAddress = new TextEncoder().encode(address);
    this.#seek = seek;
    const peers = new Set([...this.#addresses.keys(), ...members().map(({ id }) => id)]);
    peers.delete(transport.self);
    for (const peer of peers) transport.send(peer as NodeId, Channels.crdtHosts, 'urgent', this.#ownAddress);
    this.#seekAnnounced();
  }

  get hasAny(): boolean {
    return [...this.#addresses.values()].some((address) => address !== undefined);
  }

  #seekAnnounced(): void {
    const { env, transport } = this.#parts;
    this.#timer?.[Symbol.dispose]();
    if (this.#seek === undefined || this.#isClosed) return;
    for (const peer of this.#unsought) {
      const address = this.#addresses.get(peer);
      if (address !== undefined && !transport.sharesHistory(peer as NodeId)) continue;
      this.#unsought.delete(peer);
      if (address !== undefined) this.#seek([address]);
    }
    if (this.#unsought.size > 0) this.#timer = after(env, HISTORY_POLL_MS, () => this.#seekAnnounced());
  }

  /**
   * Returns the members that host CRDT stores, or did so when they were last reachable. Rejects if the file cannot be
   * read or brought up to date.
   */
  async among(members: readonly MemberRecord[]): Promise<MemberRecord[]> {
    const others = members.filter(({ id }) => id !== this.#parts.transport.self);
    await Promise.all(others.map(({ id }) => this.#ask(id)));
    const hosts = await this.#store();
    return others.filter(({ id }) => hosts.has(id));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
    await this.#disk;
  }

  #ask(member: number): Promise<void> {
    return new Promise((resolve) =>
      this.#parts.transport.request(member as NodeId, Channels.crdtHosts, EMPTY, TIMEOUT_MS, (_error, reply) => {
        if (reply !== undefined) this.#hear(member, reply[0] === 1, reply.subarray(1));
        resolve();
      }),
    );
  }

  #hear(member: number, isHost: boolean, encodedAddress: Uint8Array): void {
    if (!this.#parts.isHost) return this.#record(member, isHost);
    const address = new TextDecoder().decode(encodedAddress);
    const isValid = findAddress(address) !== undefined;
    this.#addresses.set(member, isValid ? address : this.#addresses.get(member));
    if (isValid) this.#unsought.add(member);
    this.#seekAnnounced();
  }

  #record(member: number, isHost: boolean): void {
    this.#heard.set(member, isHost);
    this.#store().catch((error: unknown) => this.#parts.env.log.warn(`cannot use ${FILE}`, { reason: String(error) }));
  }

  /** Merges what has been heard into the file, and returns the hosts. Each call repeats what has failed before. */
  #store(): Promise<ReadonlySet<number>> {
    const { env, directory } = this.#parts;
    const storing = this.#disk.then(async () => {
      this.#stored ??= new Set((await readText(env.disk, `${directory}/${FILE}`))?.match(/\d+/g)?.map(Number));
      const stored = this.#stored;
      const changes = [...this.#heard].filter(([id, isHost]) => stored.has(id) !== isHost);
      if (changes.length === 0) return stored;
      const hosts = new Set([...stored, ...this.#heard.keys()].filter((id) => this.#heard.get(id) !== false));
      await replaceText(env.disk, directory, FILE, [...hosts].join('\n'));
      this.#stored = hosts;
      return hosts;
    });
    this.#disk = storing.catch(() => {});
    return storing;
  }
}
