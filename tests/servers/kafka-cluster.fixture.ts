import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { foldersOnPath, program } from './own-server.fixture.ts';

/** A record that the consumer has read. */
export interface KafkaRecord {
  readonly partition: number;
  readonly offset: number;
  readonly key: string;
  readonly payload: string;
  /** Alternating names and values. */
  readonly headers: readonly string[];
}

/** Finds `kcat`, which by default uses the librdkafka that it was installed with. */
export const kcat = (): string | undefined => program('kcat') ?? program('kafkacat');

/**
 * Finds the directory of a newer librdkafka, such as conda-forge's. Debian's supports only the Kafka 2 protocol, which
 * `@platformatic/kafka` does not.
 */
export const newerLibrary = (): string | undefined =>
  foldersOnPath()
    .map((folder) => join(folder, '../lib'))
    .find((folder) => existsSync(join(folder, 'librdkafka.so.1')));

/** Three of librdkafka's mock brokers in one process, which also consumes one topic with four partitions. */
export class KafkaCluster {
  readonly brokers: readonly string[];
  readonly records: KafkaRecord[] = [];
  readonly #process: ChildProcess;
  readonly #proxy: Server;
  #versions: readonly Versions[] = [];
  #onRecord: () => void = () => {};

  private constructor(process: ChildProcess, brokers: readonly string[]) {
    this.#process = process;
    this.brokers = brokers;
    this.#proxy = createServer((client) => this.#serve(client));
  }

  static async start(path: string, topic: string, library?: string): Promise<KafkaCluster> {
    // `kcat` requires a broker name, but ignores it with mock brokers.
    const options = ['-b', 'none', '-X', 'test.mock.num.brokers=3', '-X', 'allow.auto.create.topics=true'];
    const env = library === undefined ? process.env : { ...process.env, LD_LIBRARY_PATH: library };
    const flags = [...options, '-d', 'mock', '-C', '-t', topic, '-J', '-u', '-E'];
    const child = spawn(path, flags, { env, stdio: ['ignore', 'pipe', 'pipe'] });
    const brokers = await new Promise<string[]>((resolve, reject) => {
      child.once('error', reject);
      child.once('exit', (code) => reject(new Error(`${path} ended with ${code}`)));
      createInterface(child.stderr).on('line', (line) => {
        const [, found] = /bootstrap\.servers=(\S+)/.exec(line) ?? [];
        if (found !== undefined) resolve(found.split(','));
      });
    });
    const cluster = new KafkaCluster(child, brokers);
    createInterface(child.stdout).on('line', (line) => {
      cluster.records.push(JSON.parse(line));
      cluster.#onRecord();
    });
    cluster.#versions = await cluster.#askVersions();
    await new Promise<void>((resolve) => cluster.#proxy.listen(0, '127.0.0.1', resolve));
    return cluster;
  }

  /** Resolves once `count` records have been consumed. */
  async read(count: number): Promise<readonly KafkaRecord[]> {
    while (this.records.length < count) await new Promise<void>((resolve) => (this.#onRecord = resolve));
    return this.records;
  }

  /**
   * The address of a bootstrap proxy that supports version 3 of the ApiVersions request.
   *
   * The mock brokers support it only up to version 2, and a client that sends only version 3 disconnects. The client
   * learns the other addresses through the proxy.
   */
  get bootstrapAddress(): string {
    return `127.0.0.1:${(this.#proxy.address() as { port: number }).port}`;
  }

  async stop(): Promise<void> {
    const gone = new Promise((resolve) => this.#process.once('exit', resolve));
    this.#process.kill('SIGKILL');
    await gone;
    await new Promise((resolve) => this.#proxy.close(resolve));
  }

  #dial(): Socket {
    const [host, port] = this.brokers[0]!.split(':');
    return connect(Number(port), host).on('error', () => {});
  }

  async #askVersions(): Promise<Versions[]> {
    const socket = this.#dial();
    // The size, ApiVersions version 0, a correlation ID, and a null client ID.
    socket.write(Buffer.from([0, 0, 0, 10, 0, API_VERSIONS, 0, 0, 0, 0, 0, 1, 0xff, 0xff]));
    for await (const answer of framesOf(socket)) {
      const count = answer.readInt32BE(10);
      return Array.from({ length: count }, (_, i) => answer.subarray(14 + 6 * i, 20 + 6 * i));
    }
    throw new Error('a broker did not respond to the ApiVersions request');
  }

  async #serve(client: Socket): Promise<void> {
    const broker = this.#dial();
    client.on('error', () => {}).on('close', () => broker.destroy());
    broker.on('close', () => client.destroy()).pipe(client);
    for await (const request of framesOf(client)) {
      if (request.readInt16BE(4) !== API_VERSIONS) broker.write(request);
      else client.write(versionsResponse(request.subarray(8, 12), this.#versions));
    }
  }
}

const API_VERSIONS = 18;

/** Six bytes: an API key with its minimum and maximum version. */
type Versions = Buffer;

/**
 * Encodes a version 3 ApiVersions response: a compact array, with empty tagged fields after each item and at the end.
 */
function versionsResponse(correlation: Buffer, versions: readonly Versions[]): Buffer {
  const none = Buffer.from([0]);
  const noError = Buffer.from([0, 0]);
  const noDelay = Buffer.alloc(4);
  const count = Buffer.from([versions.length + 1]);
  const body = [correlation, noError, count, ...versions.flatMap((each) => [each, none]), noDelay, none];
  const size = Buffer.alloc(4);
  size.writeInt32BE(Buffer.concat(body).length);
  return Buffer.concat([size, ...body]);
}

/** Yields each frame, including its four-byte size prefix. */
async function* framesOf(socket: Socket): AsyncGenerator<Buffer> {
  let rest = Buffer.alloc(0);
  try {
    for await (const chunk of socket) {
      rest = Buffer.concat([rest, chunk]);
      while (rest.length >= 4 && rest.length >= 4 + rest.readInt32BE()) {
        const size = 4 + rest.readInt32BE();
        yield rest.subarray(0, size);
        rest = rest.subarray(size);
      }
    }
  } catch {
    // The peer has disconnected.
  }
}
