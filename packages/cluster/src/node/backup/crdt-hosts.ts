/**
 * Tells a member without CRDT stores which other members have them, so that it refuses a backup that would lack them.
 * A host announces itself on each new connection. The others store that, because the host may be down at the time of
 * a backup.
 */
import type { Env } from '@quorate/env';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import type { MemberRecord } from '../../protocol/requests.ts';
import { readText, replaceText } from '../../storage/text-file.ts';
import { Channels } from '../../transport/channels.ts';
import type { PeerTransport } from '../../transport/types.ts';

const FILE = 'crdt-hosts.txt';
const EMPTY = new Uint8Array(0);
const TIMEOUT_MS = 1000;

interface CrdtHostsParts {
  readonly env: Pick<Env, 'disk' | 'log'>;
  readonly directory: string;
  readonly transport: PeerTransport;
  readonly isHost: boolean;
}

export class CrdtHosts {
  readonly #parts: CrdtHostsParts;
  /** What the members have said since this one started. It overrides the file. */
  readonly #heard: Map<number, boolean> = new Map();
  /** The hosts in the file. Undefined until it has been read. */
  #stored: ReadonlySet<number> | undefined;
  /** Reads and writes of the file, one after the other. */
  #disk: Promise<unknown> = Promise.resolve();

  constructor(parts: CrdtHostsParts) {
    this.#parts = parts;
    const { transport, isHost } = parts;
    transport.answer(Channels.crdtHosts, (_from, _payload, reply) => reply(Uint8Array.of(Number(isHost))));
    if (isHost) {
      transport.onReachable((peer, isReachable) => {
        if (isReachable) transport.send(peer, Channels.crdtHosts, 'urgent', EMPTY);
      });
      return;
    }
    transport.receive(Channels.crdtHosts, (from) => this.#record(from, true));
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
    await this.#disk;
  }

  #ask(member: number): Promise<void> {
    return new Promise((resolve) =>
      this.#parts.transport.request(member as NodeId, Channels.crdtHosts, EMPTY, TIMEOUT_MS, (_error, reply) => {
        if (reply !== undefined) this.#record(member, reply[0] === 1);
        resolve();
      }),
    );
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
