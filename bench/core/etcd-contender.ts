import type { Address } from '@quorate/env';
import type { Credentials } from '@quorate/env/node';
import { LoadClient, PUT, RANGE, WATCH } from '../etcd-client/index.ts';
import type { Contender } from './contender.ts';

/** Default values for the optional fields of a put request. */
const plain = { lease: 0, prevKv: false, ignoreValue: false, ignoreLease: false };
const rangeRequest = RANGE.request.create();
const watchCreate = { ...WATCH.request.create() };

const TO_THE_END = new Uint8Array(1);

/** Calls are spread over this many connections, as in a service with several workers. */
const CONNECTIONS = 8;

/** A client of one member over the etcd protocol. The same client is used for etcd and for Quorate. */
export class EtcdContender implements Contender {
  readonly name: string;
  readonly #clients: readonly LoadClient[];
  #next = 0;

  private constructor(name: string, clients: readonly LoadClient[]) {
    this.name = name;
    this.#clients = clients;
  }

  static async connect(name: string, address: Address, credentials?: Credentials): Promise<EtcdContender> {
    const connect = (): Promise<LoadClient> => LoadClient.connect(address, credentials);
    const clients = await Promise.all(Array.from({ length: CONNECTIONS }, connect));
    return new EtcdContender(name, clients);
  }

  put(key: string, value: Uint8Array): Promise<unknown> {
    return this.#client().unary(PUT, { key: Buffer.from(key), value, ...plain });
  }

  get(key: string): Promise<unknown> {
    return this.#client().unary(RANGE, { ...rangeRequest, key: Buffer.from(key) });
  }

  page(from: string, count: number): Promise<unknown> {
    return this.#client().unary(RANGE, {
      ...rangeRequest,
      key: Buffer.from(from),
      rangeEnd: TO_THE_END,
      limit: count,
    });
  }

  async watch(key: string, count: number, seen: () => void): Promise<() => Promise<void>> {
    const streams = await Promise.all(
      this.#clients.map((client, at) => this.#stream(client, key, share(count, at), seen)),
    );
    return async () => {
      for (const cancel of streams) cancel();
    };
  }

  /** Opens `count` watches on one shared stream, as etcd's own client does. Resolves when all are established. */
  #stream(client: LoadClient, key: string, count: number, seen: () => void): Promise<() => void> {
    return new Promise((resolve, reject) => {
      let created = 0;
      const stream = client.stream(WATCH, {
        message: (response) => {
          if (response.created) created += 1;
          if (response.created && created === count) resolve(() => stream.cancel());
          for (let i = 0; i < response.events.length; i++) seen();
        },
        ended: () => reject(new Error('the watch stream ended')),
      });
      const range = { key: Buffer.from(key), rangeEnd: new Uint8Array(), startRevision: 0, progressNotify: false };
      const createRequest = { ...range, filters: [], prevKv: false, watchId: 0, fragment: false };
      for (let i = 0; i < count; i++) stream.send({ ...watchCreate, createRequest });
    });
  }

  async close(): Promise<void> {
    for (const client of this.#clients) client.close();
  }

  #client(): LoadClient {
    this.#next = (this.#next + 1) % this.#clients.length;
    return this.#clients[this.#next]!;
  }
}

function share(count: number, at: number): number {
  return Math.floor(count / CONNECTIONS) + (at < count % CONNECTIONS ? 1 : 0);
}
