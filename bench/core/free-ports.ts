/**
 * Allocates loopback ports for servers that need a fixed port, also across restarts.
 *
 * An ephemeral port is unsafe for this: once released, the kernel may assign it to any other connection. These ports
 * lie below the ephemeral range and are grouped in blocks. A process reserves a block by listening on its first port
 * until the process exits.
 */
import { createServer, type Server } from 'node:net';

const FIRST_PORT = 10_100;
const BLOCK_PORTS = 50;
const BLOCKS = 190;

/** The ports of the most recently reserved block that have not been handed out. */
let unused: number[] = [];
let lastCall: Promise<unknown> = Promise.resolve();

/** Returns `count` consecutive free ports. */
export function freePorts(count: number): Promise<number[]> {
  if (count >= BLOCK_PORTS)
    throw new RangeError(`cannot allocate ${count} ports in one call; the maximum is ${BLOCK_PORTS - 1}`);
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
  // Start at a block derived from the PID, to avoid the block of an earlier process whose servers are still exiting.
  for (let tried = 0; tried < BLOCKS; tried++) {
    const first = FIRST_PORT + ((process.pid + tried) % BLOCKS) * BLOCK_PORTS;
    const claim = await listenOn(first);
    if (claim === undefined) continue;
    claim.unref();
    return Array.from({ length: BLOCK_PORTS - 1 }, (_, at) => first + 1 + at);
  }
  throw new Error(`all ${BLOCKS} port blocks starting at port ${FIRST_PORT} are in use`);
}

function listenOn(port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', () => resolve(undefined));
    server.listen(port, '127.0.0.1', () => resolve(server));
  });
}
