/** Runs a real etcd and a Quorate node side by side, with the same history. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type CoreNode, startCoreNode } from '@quorate/cluster/node';
import { createNodeEnv } from '@quorate/env/node';
import { type EtcdGateway, startEtcdGateway } from '@quorate/gateways/etcd';
import {
  AUTH_DISABLE,
  AUTHENTICATE,
  COMPACT,
  DELETE_RANGE,
  GrpcClient,
  LEASE_LEASES,
  LEASE_REVOKE,
  PUT,
  ROLE_DELETE,
  ROLE_LIST,
  USER_DELETE,
  USER_LIST,
} from '../../../../bench/etcd-client/index.ts';
import { EtcdProcess } from '../etcd-process.fixture.ts';

const log = { debug() {}, info() {}, warn() {}, error() {} };
/** A fast fake. Password hashing is tested elsewhere. */
const passwords = {
  hash: async (password: string) => `of ${password}`,
  matches: async (password: string, hash: string) => hash === `of ${password}`,
  sign: (secret: string, text: string) => Buffer.from(`${secret}${text}`).toString('base64url').slice(-40),
  secret: () => 'secret',
};

export const ROOT_PASSWORD = 'r';
const ZERO: Buffer = Buffer.from([0]);

/** A client of one of the two servers. */
export class Side {
  readonly client: GrpcClient;
  /** The tokens of the users that have logged in, and one invalid token. */
  readonly tokens: Map<string, string> = new Map([['a liar', 'x.1']]);

  constructor(client: GrpcClient) {
    this.client = client;
  }

  callAs(who: string): { readonly metadata?: readonly string[] } {
    const token = this.tokens.get(who);
    return token === undefined ? {} : { metadata: ['token', token] };
  }

  /** Deletes all users, roles, leases and keys, and returns the revision. */
  async clear(): Promise<number> {
    const { client } = this;
    this.tokens.clear();
    this.tokens.set('a liar', 'x.1');
    const authEnabled = (): Promise<boolean> =>
      client.unary(USER_LIST, {}).then(
        () => false,
        () => true,
      );
    if (await authEnabled()) {
      const { token } = await client.unary(AUTHENTICATE, { name: 'root', password: ROOT_PASSWORD });
      await client.unary(AUTH_DISABLE, {}, { metadata: ['token', token] });
    }
    const [{ users }, { roles }, { leases }] = await Promise.all([
      client.unary(USER_LIST, {}),
      client.unary(ROLE_LIST, {}),
      client.unary(LEASE_LEASES, {}),
    ]);
    const all = { key: ZERO, rangeEnd: ZERO, prevKv: false };
    await Promise.all([
      ...users.map((name) => client.unary(USER_DELETE, { name })),
      ...roles.map((role) => client.unary(ROLE_DELETE, { role })),
      client.unary(DELETE_RANGE, all),
    ]);
    await Promise.all(leases.map((lease) => client.unary(LEASE_REVOKE, lease)));
    return (await client.unary(DELETE_RANGE, all)).header!.revision;
  }

  /** Advances the server from `revision` to `target` with dummy writes, and compacts all history. */
  async advance(revision: number, target: number): Promise<void> {
    const { client } = this;
    const put = { ...PUT.request.create(), key: ZERO };
    await Promise.all(Array.from({ length: target - revision - 1 }, () => client.unary(PUT, put)));
    await client.unary(DELETE_RANGE, { key: ZERO, rangeEnd: ZERO, prevKv: false });
    await client.unary(COMPACT, { revision: target, physical: true });
  }
}

export class Pair {
  readonly sides: readonly [etcd: Side, ours: Side];
  readonly #stops: readonly (() => Promise<unknown>)[];

  private constructor(sides: readonly [Side, Side], stops: readonly (() => Promise<unknown>)[]) {
    this.sides = sides;
    this.#stops = stops;
  }

  static async start(etcdPath: string): Promise<Pair> {
    // Use the lowest bcrypt cost, so that logins are fast.
    const etcd = await EtcdProcess.start(etcdPath, ['--bcrypt-cost', '4']);
    const directory = await mkdtemp(join(tmpdir(), 'quorate-pair-'));
    const env = createNodeEnv({ log: { level: 'error' } });
    const listen = { host: '127.0.0.1', port: 0 };
    const initialCluster = { n: '127.0.0.1:1' };
    const node: CoreNode = await startCoreNode(env, {
      ...{ name: 'n', dataDirectory: directory, listen, initialCluster, passwords },
    });
    await (await node.client()).close();
    const gateway: EtcdGateway = await startEtcdGateway(node.core, { ...listen, log });
    const clients = [await GrpcClient.connect(etcd), await GrpcClient.connect(gateway.address)] as const;
    return new Pair(
      [new Side(clients[0]), new Side(clients[1])],
      [
        async () => clients.forEach((client) => void client.close()),
        () => gateway.close(),
        () => node.stop(),
        async () => env[Symbol.dispose](),
        () => etcd.stop(),
        () => rm(directory, { recursive: true, force: true }),
      ],
    );
  }

  /** Empties both servers and brings them to the same revision, which it returns. */
  async reset(): Promise<number> {
    const revisions = await Promise.all(this.sides.map((side) => side.clear()));
    // Add two revisions, for a put and a delete, so that there is always something to compact.
    const revision = Math.max(...revisions) + 2;
    await Promise.all(this.sides.map((side, i) => side.advance(revisions[i]!, revision)));
    return revision;
  }

  async stop(): Promise<void> {
    for (const stop of this.#stops) await stop();
  }
}
