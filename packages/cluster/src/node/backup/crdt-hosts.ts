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
  readonly #known: Set<number> = new Set();
  /** Reads and writes of the file, one after the other. */
  #disk: Promise<void> = Promise.resolve();

  constructor(parts: CrdtHostsParts) {
    this.#parts = parts;
    const { env, directory, transport, isHost } = parts;
    transport.answer(Channels.crdtHosts, (_from, _payload, reply) => reply(Uint8Array.of(Number(isHost))));
    if (isHost) {
      transport.onReachable((peer, isReachable) => {
        if (isReachable) transport.send(peer, Channels.crdtHosts, 'urgent', EMPTY);
      });
      return;
    }
    transport.receive(Channels.crdtHosts, (from) => this.#record(from, true));
    this.#inTurn(async () => {
      for (const id of (await readText(env.disk, `${directory}/${FILE}`))?.match(/\d+/g) ?? [])
        this.#known.add(Number(id));
    });
  }

  /** Returns the members that host CRDT stores, or did so when they were last reachable. */
  async among(members: readonly MemberRecord[]): Promise<MemberRecord[]> {
    const others = members.filter(({ id }) => id !== this.#parts.transport.self);
    await Promise.all(others.map(({ id }) => this.#ask(id)));
    await this.#disk;
    return others.filter(({ id }) => this.#known.has(id));
  }

  close(): Promise<void> {
    return this.#disk;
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
    const { env, directory } = this.#parts;
    this.#inTurn(async () => {
      if (this.#known.has(member) === isHost) return;
      if (isHost) this.#known.add(member);
      else this.#known.delete(member);
      await replaceText(env.disk, directory, FILE, [...this.#known].join('\n'));
    });
  }

  #inTurn(work: () => Promise<void>): void {
    this.#disk = this.#disk
      .then(work)
      .catch((error: unknown) => this.#parts.env.log.warn(`cannot use ${FILE}`, { reason: String(error) }));
  }
}
