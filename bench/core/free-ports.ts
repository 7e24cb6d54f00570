/**
 * Ports of 127.0.0.1 for servers that have to be told theirs, and stay theirs over a restart.
 *
 * A port that the system has chosen and got back may be its choice for the next connection of any process. These lie below the range that it chooses from,
 * in blocks: a process owns a block for as long as it listens on the block's first port, which is until it ends.
 */
import { createServer, type Server } from 'node:net';

const FIRST_PORT = 10_100;
const BLOCK_PORTS = 50;
const BLOCKS = 190;

/** Of the newest block, those that have not been given to anybody. */
let unused: number[] = [];
let lastCall: Promise<unknown> = Promise.resolve();

/** So many ports in a row. */
export function freePorts(count: number): Promise<number[]> {
  if (count >= BLOCK_PORTS) throw new RangeError(`at most ${BLOCK_PORTS - 1} ports at a time, not ${count}`);
  const ports = lastCall.then(() => take(count));
  lastCall = ports;
  return ports;
}

export async function isFree(port: number): Promise<boolean> {
  const server = await listenOn(port);
  if (server !== undefined) await new Promise((resolve) => server.close(resolve));
  return server !== undefined;
}

async function take(count: number): Promise<number[]> {
  for (;;) {
    if (unused.length < count) unused = await claimBlock();
    const ports = unused.splice(0, count);
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return ports;
  }
}

async function claimBlock(): Promise<number[]> {
  // From a place of its own, so that it seldom follows a process whose servers are still ending.
  for (let tried = 0; tried < BLOCKS; tried++) {
    const first = FIRST_PORT + ((process.pid + tried) % BLOCKS) * BLOCK_PORTS;
    const claim = await listenOn(first);
    if (claim === undefined) continue;
    claim.unref();
    return Array.from({ length: BLOCK_PORTS - 1 }, (_, at) => first + 1 + at);
  }
  throw new Error(`all ${BLOCKS} blocks of ports from ${FIRST_PORT} on are taken`);
}

function listenOn(port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', () => resolve(undefined));
    server.listen(port, '127.0.0.1', () => resolve(server));
  });
}
