import type { Address } from '@quorate/env';
import { LoadClient, PUT, RANGE, TXN } from '../etcd-client/index.ts';
import { inBatches, OPENING_BALANCE, type RecordContender } from './contender.ts';

const CONNECTIONS = 8;
/** etcd's default limit of operations in a transaction. */
const OPERATIONS_MAX = 128;
const [EQUAL, MOD_REVISION] = [0, 2];

const keyOf = (table: string, number: number): Buffer => Buffer.from(`${table}/${String(number).padStart(10, '0')}`);
const [putRequest, rangeRequest] = [PUT.request.create(), RANGE.request.create()];
const noOperation = {
  requestRange: undefined,
  requestPut: undefined,
  requestDeleteRange: undefined,
  requestTxn: undefined,
};
const noOperand = {
  version: undefined,
  createRevision: undefined,
  value: undefined,
  lease: undefined,
  rangeEnd: new Uint8Array(),
};

const get = (key: Uint8Array) => ({ ...noOperation, requestRange: { ...rangeRequest, key } });
const put = (key: Uint8Array, balance: number) => ({
  ...noOperation,
  requestPut: { ...putRequest, key, value: Buffer.from(String(balance)) },
});

/** A client of etcd's leader. Transfers send the requests of `concurrency.NewSTM` with both keys prefetched. */
export class EtcdContender implements RecordContender {
  readonly name = 'etcd';
  readonly #clients: readonly LoadClient[];
  #next = 0;

  private constructor(clients: readonly LoadClient[]) {
    this.#clients = clients;
  }

  static async connect(address: Address): Promise<EtcdContender> {
    return new EtcdContender(await Promise.all(Array.from({ length: CONNECTIONS }, () => LoadClient.connect(address))));
  }

  openAccounts(first: number, count: number): Promise<void> {
    return inBatches(first, count, OPERATIONS_MAX, (accounts) => {
      const success = accounts.map((account) => put(keyOf('accounts', account), OPENING_BALANCE));
      return this.#client().unary(TXN, { compare: [], success, failure: [] });
    });
  }

  async transfer(from: number, to: number, isOver: () => boolean): Promise<boolean> {
    const gets = [from, to].map((account) => get(keyOf('accounts', account)));
    let response = await this.#client().unary(TXN, { compare: [], success: gets, failure: [] });
    do {
      const entries = response.responses.map(({ responseRange }) => responseRange!.kvs[0]!);
      const compare = entries.map(({ key, modRevision }) => ({
        ...noOperand,
        result: EQUAL,
        target: MOD_REVISION,
        key,
        modRevision,
      }));
      const success = entries.map(({ key, value }, at) =>
        put(key, Number(Buffer.from(value).toString()) + (at === 0 ? -1 : 1)),
      );
      // A failed commit returns the current values, which saves the retry a round trip.
      response = await this.#client().unary(TXN, { compare, success, failure: gets });
    } while (!response.succeeded && !isOver());
    return response.succeeded;
  }

  write(record: number, value: Uint8Array): Promise<unknown> {
    return this.#client().unary(PUT, { ...putRequest, key: keyOf('records', record), value });
  }

  read(record: number): Promise<unknown> {
    return this.#client().unary(RANGE, { ...rangeRequest, key: keyOf('records', record) });
  }

  /** etcd counts all keys up to the end of a range, whatever the limit, so the range is kept as short as it can be. */
  scan(first: number, limit: number): Promise<unknown> {
    const rangeEnd = keyOf('records', first + limit);
    return this.#client().unary(RANGE, { ...rangeRequest, key: keyOf('records', first), rangeEnd, limit });
  }

  async close(): Promise<void> {
    for (const client of this.#clients) client.close();
  }

  #client(): LoadClient {
    this.#next = (this.#next + 1) % this.#clients.length;
    return this.#clients[this.#next]!;
  }
}
