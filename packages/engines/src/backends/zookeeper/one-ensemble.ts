/**
 * Checks that the endpoints belong to one ensemble. ZooKeeper has no cluster id, but all servers of an ensemble agree on
 * the transaction that has created a node.
 */
import { OneCluster } from '../net/one-cluster.ts';
import { type Access, type Address, CONNECT_MS, Connection, ZooKeeperRefusal } from './connection.ts';
import { Op, Refused } from './wire.ts';

/** The session is abandoned after two requests. The server raises this to its minimum. */
const SESSION_MS = 4000;

/** Returns when `path` was created, or an empty list if the server does not tell. */
async function creationOf(access: Access, address: Address, path: string): Promise<string[]> {
  const credentials = { id: 0n, password: new Uint8Array(16), timeoutMs: SESSION_MS };
  const opened = await Connection.open(address, credentials, access, CONNECT_MS).catch(() => undefined);
  if (opened === undefined) return [];
  const { connection } = opened;
  try {
    await connection.ask(
      Op.sync,
      (writer) => writer.text('/'),
      () => {},
    );
    // A node's status begins with the id of its first transaction, that of its latest, and its creation time.
    const [zxid, , time] = await connection.ask(
      Op.exists,
      (writer) => writer.text(path).boolean(false),
      (reader) => [reader.long(), reader.long(), reader.long()],
    );
    return [`${zxid} ${time}`];
  } catch (error) {
    return error instanceof ZooKeeperRefusal && error.code === Refused.noNode ? ['missing'] : [];
  } finally {
    connection.close();
  }
}

/** Rejects if two servers that respond disagree about the node `prefix`. */
export async function checkOneEnsemble(access: Access, prefix: string): Promise<void> {
  if (access.addresses.length === 1) return;
  const urlOf = ({ host, port }: Address): URL =>
    new URL(`zookeeper://${host.includes(':') ? `[${host}]` : host}:${port}`);
  const addresses = new Map(access.addresses.map((address) => [urlOf(address), address]));
  const urls = [...addresses.keys()];
  const cluster = new OneCluster('ZooKeeper', urls, (url) => creationOf(access, addresses.get(url)!, prefix));
  // Another process may have created the node between two of the first responses.
  await cluster.failureOf(urls[0]!, true).catch(() => cluster.failureOf(urls[0]!, true));
}
