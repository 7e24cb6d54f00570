import { randomUUID } from 'node:crypto';
import { closeSync, existsSync, fsync, linkSync, openSync, readFileSync, renameSync, rmSync, writeSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { DiskError, type DiskErrorReason } from '../disk.ts';
import { diskError } from './disk-errors.ts';
import { fileSystemOf } from './file-system.ts';
import { isSocketName, type LifeSign, looksAlive, removeSocket, showLife } from './lock-socket.ts';

/**
 * Who holds a lock: enough to tell, after a crash, a dead holder from a live one. Its socket tells most surely, and from every container of the machine. Where there
 * is none, its process id does, even when that was given out again.
 */
interface Holder {
  readonly pid: number;
  readonly host: string;
  /** Changes when the machine restarts; empty where nothing tells, as in a service that sees only processes in /proc. */
  readonly boot: string;
  /** When the process started, in the platform's own unit; empty where it does not tell. */
  readonly started: string;
  readonly token: string;
  /** Absent where the file system has no sockets, and in files of earlier releases. */
  readonly socket?: string | undefined;
  /** Which mounted file system it saw the file on. */
  readonly device?: string | undefined;
  /** It saw the file on a disk of its own machine. */
  readonly isLocal?: boolean | undefined;
}

/** A dead holder may have died while it was taking over from another dead one; deeper than this is not a crash. */
const TAKEOVERS_MAX = 8;
/** The tokens of this thread. */
const heldHere: Set<string> = new Set();

/**
 * Takes the lock file at `path`. The file is created exclusively and names its holder. When the holder is dead the file is taken
 * over: whoever creates `<path>.<token of the dead>` exclusively may replace it, so that of two that find the same dead
 * holder at once only one wins.
 */
export async function acquireLockFile(path: string): Promise<AsyncDisposable> {
  const sign = await showLife(path);
  const token = randomUUID();
  try {
    await acquire(path, describeSelf(path, token, sign), 0);
  } catch (cause) {
    sign?.[Symbol.dispose]();
    throw diskError('lock', path, cause);
  }
  heldHere.add(token);
  return {
    async [Symbol.asyncDispose]() {
      if (!heldHere.delete(token)) return;
      if (readHolder(path)?.token === token) rmSync(path, { force: true });
      sign?.[Symbol.dispose]();
    },
  };
}

async function acquire(path: string, self: Holder, depth: number): Promise<void> {
  if (await createExclusively(path, self)) return;
  const found = readHolder(path);
  if (found === undefined) {
    // Given back a moment ago.
    if (!existsSync(path) && depth < TAKEOVERS_MAX) return acquire(path, self, depth + 1);
    throw held(
      path,
      `nobody who can be told from the file; if no other process uses it, remove ${path}`,
      'lock-may-be-stale',
    );
  }
  const alive = await livenessOf(path, found, self);
  if (alive === 'alive') throw held(path, describe(found));
  if (alive === 'unknown') throw held(path, `${describe(found)}${unknownAdvice(path, found)}`, 'lock-may-be-stale');
  if (depth === TAKEOVERS_MAX)
    throw held(path, `${describe(found)}, and could not be taken over; remove ${path}`, 'lock-may-be-stale');
  const guard = `${path}.${found.token}`;
  await acquire(guard, self, depth + 1);
  try {
    // Only the holder of the guard replaces this holder's file: if it is still there, it stays until we replace it.
    if (readHolder(path)?.token !== found.token) throw held(path, 'another process that has just taken it');
    renameSync(await writeOwn(path, self), path);
    if (found.socket !== undefined) removeSocket(path, found.socket);
  } finally {
    rmSync(guard, { force: true });
  }
}

/** The file appears under its name complete or not at all: written under another name first, then linked. */
async function createExclusively(path: string, self: Holder): Promise<boolean> {
  const mine = await writeOwn(path, self);
  try {
    linkSync(mine, path);
    return true;
  } catch (cause) {
    // On a network file system the answer may be one to a repetition: then it is our own first request that made the link.
    if (isExisting(cause)) return readHolder(path)?.token === self.token;
    return await createWithoutLink(path, self);
  } finally {
    rmSync(mine, { force: true });
  }
}

/**
 * For file systems without hard links, which say so in several ways (FAT, SMB shares, many in user space). As exclusive, but a crash between the two steps
 * leaves a file that names nobody, which a person must remove. What else was wrong is wrong here too, and told.
 */
async function createWithoutLink(path: string, self: Holder): Promise<boolean> {
  try {
    await write(path, self);
    return true;
  } catch (cause) {
    if (isExisting(cause)) return false;
    throw cause;
  }
}

function isExisting(cause: unknown): boolean {
  return (cause as NodeJS.ErrnoException).code === 'EEXIST';
}

async function writeOwn(path: string, self: Holder): Promise<string> {
  const mine = `${path}.${self.token}.new`;
  await write(mine, self);
  return mine;
}

/** A file that could not be written is not left behind: as a lock it would be held by nobody. */
async function write(path: string, self: Holder): Promise<void> {
  const fd = openSync(path, 'wx', 0o644);
  let isWritten = false;
  try {
    writeSync(fd, JSON.stringify(self));
    // Not on this thread: locks are also taken while an application serves, and a disk may hang.
    await promisify(fsync)(fd);
    isWritten = true;
  } finally {
    closeSync(fd);
    if (!isWritten) rmSync(path, { force: true });
  }
}

function readHolder(path: string): Holder | undefined {
  try {
    const parsed: unknown = JSON.parse(readFileSync(path, 'utf8'));
    if (!isHolder(parsed)) return undefined;
    return { ...parsed, socket: isSocketName(parsed.socket) ? parsed.socket : undefined };
  } catch {
    return undefined;
  }
}

function isHolder(value: unknown): value is Holder {
  if (typeof value !== 'object' || value === null) return false;
  const { pid, host, boot, started, token } = value as Record<string, unknown>;
  return (
    Number.isSafeInteger(pid) &&
    [host, boot, started].every((field) => typeof field === 'string') &&
    typeof token === 'string' &&
    /^[0-9a-f-]{36}$/.test(token)
  );
}

async function livenessOf(path: string, found: Holder, self: Holder): Promise<'alive' | 'dead' | 'unknown'> {
  const sign = found.socket === undefined ? 'gone' : await looksAlive(path, found.socket);
  if (sign === 'alive' || sign === 'unknown') return sign;
  if (sign === 'dead' && sharesKernel(found, self)) return 'dead';
  // A worker thread that was ended takes its socket with it, and leaves the process. In another process, what is gone may only not have been copied.
  if (found.socket !== undefined && isSameProcess(found, self) && !heldHere.has(found.token)) return 'dead';
  const hasRestarted = found.boot !== '' && self.boot !== '' && found.boot !== self.boot;
  if (isOnOneDisk(found, self) && hasRestarted) return 'dead';
  if (found.host !== self.host) return 'unknown';
  if (hasRestarted) return 'dead';
  if (!processExists(found.pid)) return 'dead';
  const started = startOf(found.pid);
  return started !== '' && found.started !== '' && started !== found.started ? 'dead' : 'alive';
}

const isSameProcess = (a: Holder, b: Holder): boolean =>
  a.pid === b.pid && a.host === b.host && a.boot === b.boot && a.started === b.started;

/** Only then does a socket that nobody answers on say that its process has ended: those of another machine, or of a second mount, are not heard here. */
function sharesKernel(found: Holder, self: Holder): boolean {
  if (isOnOneDisk(found, self)) return true;
  const sameKernel = self.boot === '' ? found.host === self.host : found.boot === self.boot;
  return sameKernel && found.device === self.device;
}

/**
 * One kernel at a time uses a disk that both saw as their machine's own: whoever ran under another one is gone, whatever its host was called. One of the two is not
 * enough: a file server has on its own disk what its clients lock from afar.
 */
function isOnOneDisk(found: Holder, self: Holder): boolean {
  return found.isLocal === true && self.isLocal === true;
}

function processExists(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (cause) {
    return (cause as NodeJS.ErrnoException).code !== 'ESRCH';
  }
}

function describeSelf(path: string, token: string, sign: LifeSign | undefined): Holder {
  return {
    pid: process.pid,
    host: hostname(),
    boot: readText('/proc/sys/kernel/random/boot_id'),
    started: startOf(process.pid),
    token,
    socket: sign?.name,
    ...fileSystemOf(dirname(path)),
  };
}

/** Field 22 of `/proc/<pid>/stat`; the command in field 2 may contain anything but ends with the last parenthesis. */
function startOf(pid: number): string {
  const text = readText(`/proc/${pid}/stat`);
  return text.slice(text.lastIndexOf(')') + 2).split(' ')[19] ?? '';
}

function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8').trim();
  } catch {
    return '';
  }
}

function describe(holder: Holder): string {
  return `process ${holder.pid} on ${holder.host}`;
}

function unknownAdvice(path: string, { socket }: Holder): string {
  const why = socket === undefined ? '' : ': it may be on another machine';
  return `, which cannot be asked from here whether it still runs${why}; if it does not, remove ${path}`;
}

function held(path: string, by: string, reason?: DiskErrorReason): DiskError {
  return new DiskError('locked', path, `lock ${path}: held by ${by}`, { reason });
}
