import { randomUUID } from 'node:crypto';
import { closeSync, mkdtempSync, openSync, rmSync, symlinkSync } from 'node:fs';
import { createConnection, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { native } from '../time/native-timers.ts';

/** A listening socket that shows that a process is alive. The kernel closes it when the process exits or crashes. */
export interface LivenessSocket extends Disposable {
  /** The socket's file name in the lock's directory, or the full pipe name on Windows. */
  readonly name: string;
}

const PIPES = '\\\\.\\pipe\\';
/** Socket addresses hold 104 bytes on macOS and 108 on Linux, the last of them zero. */
const ADDRESS_BYTES_MAX = 103;
/** Connection timeout. A holder that neither accepts nor refuses the connection counts as alive. */
const CONNECT_TIMEOUT_MS = 2000;

/**
 * Listens on a Unix socket next to `path`, so that other processes can check that this one is alive. This also works
 * between containers that share only the directory. The name is unique, so no existing socket is ever replaced. Returns
 * undefined if the file system does not support sockets.
 */
export async function listenForLiveness(path: string): Promise<LivenessSocket | undefined> {
  const name =
    process.platform === 'win32'
      ? `${PIPES}quorate-${randomUUID()}`
      : `${basename(path)}-${randomUUID().slice(0, 8)}.sock`;
  const server = createServer((asking) => asking.destroy());
  try {
    await withShortPath(path, name, (address) => {
      return new Promise<void>((listening, failed) => {
        server.once('error', failed);
        // A node started by a different user must also be able to connect.
        server.listen({ path: address, exclusive: true, readableAll: true, writableAll: true }, listening);
      });
    });
  } catch {
    return undefined;
  }
  server.on('error', () => {});
  server.unref();
  return {
    name,
    [Symbol.dispose]() {
      server.close();
      removeSocket(path, name);
    },
  };
}

/** `gone`: the socket file does not exist. `unknown`: the check failed, for example for lack of permission. */
type Liveness = 'alive' | 'dead' | 'gone' | 'unknown';

/** Checks whether the process that created the named socket is still alive. */
export async function checkLiveness(path: string, name: string): Promise<Liveness> {
  try {
    return await withShortPath(path, name, probe);
  } catch {
    return 'unknown';
  }
}

/** Validates a socket name from a lock file, so that arbitrary paths are never connected to or removed. */
export function isSocketName(value: unknown): value is string {
  return typeof value === 'string' && (value.startsWith(PIPES) || /^[^/\\]+-[0-9a-f]{8}\.sock$/.test(value));
}

export function removeSocket(path: string, name: string): void {
  if (!name.startsWith(PIPES)) rmSync(join(dirname(path), basename(name)), { force: true });
}

function probe(address: string): Promise<Liveness> {
  // A named pipe disappears with its process, whereas a socket file remains.
  const isPipe = address.startsWith(PIPES);
  return new Promise((answer) => {
    const socket = createConnection({ path: address });
    const settle = (found: Liveness): void => {
      native.clearTimeout(timeout);
      socket.destroy();
      answer(found);
    };
    const timeout = native.setTimeout(settle, CONNECT_TIMEOUT_MS, 'alive');
    socket.once('connect', () => settle('alive'));
    socket.on('error', ({ code = '' }: NodeJS.ErrnoException) => {
      if (code === 'ECONNREFUSED') settle('dead');
      else if (code === 'ENOENT') settle(isPipe ? 'dead' : 'gone');
      // EAGAIN means that the backlog is full, so the holder is listening.
      else settle(code === 'EAGAIN' ? 'alive' : 'unknown');
    });
  });
}

/**
 * Calls `call` with a path to the socket that fits the address length limit. The path is valid only during the call.
 */
async function withShortPath<T>(path: string, name: string, call: (address: string) => Promise<T>): Promise<T> {
  if (name.startsWith(PIPES)) return call(name);
  const directory = dirname(path);
  const address = join(directory, basename(name));
  if (Buffer.byteLength(address) <= ADDRESS_BYTES_MAX) return call(address);
  if (process.platform === 'linux') {
    const fd = openSync(directory, 'r');
    try {
      return await call(`/proc/self/fd/${fd}/${basename(name)}`);
    } finally {
      closeSync(fd);
    }
  }
  const shortcut = mkdtempSync(join(tmpdir(), 'q-'));
  try {
    symlinkSync(directory, join(shortcut, 'd'));
    return await call(join(shortcut, 'd', basename(name)));
  } finally {
    rmSync(shortcut, { recursive: true });
  }
}
