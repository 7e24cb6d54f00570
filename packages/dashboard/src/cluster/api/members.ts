import type { Client, CoreStatus, MemberStatus } from '@quorate/cluster/client';
import type { MemberHealth } from './cluster-view.ts';

/** A connection is closed after this long without use, such as after the dashboard was closed. */
const UNUSED_MS = 10_000;
const TIMEOUT_MS = 1200;
/** The member waits for the others, which may be silent. */
const ADVICE_TIMEOUT_MS = 3000;

interface Connected {
  readonly client: Client;
  readonly address: string;
  unused: NodeJS.Timeout;
}

/** Keeps one connection to each member while the dashboard polls its status. */
export class MemberConnections implements AsyncDisposable {
  readonly #connect: (address: string) => Client;
  readonly #open: Map<number, Connected> = new Map();

  constructor(connect: (address: string) => Client) {
    this.#connect = connect;
  }

  status(member: MemberStatus): Promise<CoreStatus> {
    return this.#ask(member, ({ cluster }) => cluster.status({ timeoutMs: TIMEOUT_MS }));
  }

  async health(member: MemberStatus): Promise<MemberHealth> {
    const [{ stores }, stop] = await Promise.all([
      this.#ask(member, ({ cluster }) => cluster.health({ timeoutMs: TIMEOUT_MS })),
      this.#ask(member, ({ cluster }) => cluster.stopAdvice({ timeoutMs: ADVICE_TIMEOUT_MS })),
    ]);
    return { stores, stop };
  }

  async #ask<T extends { readonly memberId: number }>(
    { id, peerAddress }: MemberStatus,
    ask: (client: Client) => Promise<T>,
  ): Promise<T> {
    const { client } = this.#connected(id, peerAddress);
    try {
      const answer = await ask(client);
      if (answer.memberId === id) return answer;
      // The client has failed over to another member, so this one is unreachable.
      throw new Error(`no response from ${peerAddress}`);
    } catch (error) {
      if (this.#open.get(id)?.client === client) void this.#close(id);
      throw error;
    }
  }

  #connected(id: number, address: string): Connected {
    const open = this.#open.get(id);
    if (open?.address === address) {
      open.unused.refresh();
      return open;
    }
    void this.#close(id);
    const client = this.#connect(address);
    const unused = setTimeout(() => void this.#close(id), UNUSED_MS);
    unused.unref();
    const connected = { client, address, unused };
    this.#open.set(id, connected);
    return connected;
  }

  async #close(id: number): Promise<void> {
    const open = this.#open.get(id);
    if (open === undefined) return;
    this.#open.delete(id);
    clearTimeout(open.unused);
    await open.client.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#open.keys()].map((id) => this.#close(id)));
  }
}
