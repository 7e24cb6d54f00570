import { randomUUID } from 'node:crypto';
import { closeSync, existsSync, fsync, linkSync, openSync, readFileSync, renameSync, rmSync, writeSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { DiskError, type DiskErrorReason } from '../../disk.ts';
import { diskError } from './disk-errors.ts';
import { fileSystemOf } from './file-system.ts';
import { checkLiveness, isSocketName, type LivenessSocket, listenForLiveness, removeSocket } from './lock-socket.ts';

/**
 * The contents of a lock file: enough to decide whether its holder is still alive. The holder's socket is the most
 * reliable test and works across containers. Without one, the process id and start time are used, which also detects a
 * reused id.
 */
interface Holder {
  readonly pid: number;
  readonly host: string;
  /** The boot id, which changes on reboot. Empty if unavailable, as in a service whose /proc shows only processes. */
  readonly boot: string;
  /** The start time of the process, in a platform-specific unit. Empty if unavailable. */
  readonly started: string;
  readonly token: string;
  /** The holder's liveness socket. Absent if the file system has no sockets, and in files from earlier releases. */
  readonly socket?: string | undefined;
  /** The device number of the mount through which the holder accessed the file. */
  readonly device?: string | undefined;
  /** True if the file was on a local file system for the holder. */
  readonly isLocal?: boolean | undefined;
}

/** Limit on nested takeovers. A process can die during a takeover, but a longer chain is not plausibly from crashes. */
const TAKEOVERS_MAX = 8;
/** Tokens of the locks that this thread holds. */
const heldHere: Set<string> = new Set();

/**
 * Acquires the lock file at `path`. The file is created exclusively and identifies its holder. If the holder is dead,
 * the lock is taken over: only the process that exclusively creates `<path>.<dead holder's token>` may replace the
 * file, so one of several concurrent attempts wins.
 */
export async function acquireLockFile(path: string): Promise<AsyncDisposable> {
  const liveness = await listenForLiveness(path);
  const token = randomUUID();
  try {
    await acquire(path, describeSelf(path, token, liveness), 0);
  } catch (cause) {
    liveness?.[Symbol.dispose]();
    throw diskError('lock', path, cause);
  }
  heldHere.add(token);
  return {
    async [Symbol.asyncDispose]() {
      if (!heldHere.delete(token)) return;
      if (readHolder(path)?.token === token) rmSync(path, { force: true });
      liveness?.[Symbol.dispose]();
    },
  };
}

async function acquire(path: string, self: Holder, depth: number): Promise<void> {
  if (await createExclusively(path, self)) return;
  const found = readHolder(path);
  if (found === undefined) {
    // If the file is gone, the lock has just been released. Try again.
    if (!existsSync(path) && depth < TAKEOVERS_MAX) return acquire(path, self, depth + 1);
    throw held(
      path,
      `an unknown process (the lock file is unreadable); if no other process uses it, remove ${path}`,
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
    // Only the holder of the guard may replace the dead holder's file, so it cannot change after this check.
    if (readHolder(path)?.token !== found.token) throw held(path, 'another process that has just acquired it');
    renameSync(await writeOwn(path, self), path);
    if (found.socket !== undefined) removeSocket(path, found.socket);
  } finally {
    rmSync(guard, { force: true });
  }
}

/** Creates the lock file atomically, by writing it under a temporary name and then linking it. */
async function createExclusively(path: string, self: Holder): Promise<boolean> {
  const mine = await writeOwn(path, self);
  try {
    linkSync(mine, path);
    return true;
  } catch (cause) {
    // On a network file system, EEXIST may be the reply to a retransmission of our own successful request.
    if (isExisting(cause)) return readHolder(path)?.token === self.token;
    return await createWithoutLink(path, self);
  } finally {
    rmSync(mine, { force: true });
  }
}

/**
 * Fallback for file systems without hard links (FAT, SMB, many FUSE file systems), which report that with various
 * errors. It is equally exclusive, but a crash between create and write leaves an empty file that an operator must
 * remove. If the link failed for another reason, this fails too and reports it.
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

/** Creates and writes the file. On failure it removes the file, which would otherwise be a lock without a holder. */
async function write(path: string, self: Holder): Promise<void> {
  const fd = openSync(path, 'wx', 0o644);
  let isWritten = false;
  try {
    writeSync(fd, JSON.stringify(self));
    // Sync asynchronously: locks are also acquired while the application is serving, and a disk can hang.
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
  const liveness = found.socket === undefined ? 'gone' : await checkLiveness(path, found.socket);
  if (liveness === 'alive' || liveness === 'unknown') return liveness;
  if (liveness === 'dead' && sharesKernel(found, self)) return 'dead';
  // A terminated worker thread loses its socket while its process lives on. For another process, a missing socket
  // proves nothing, because the directory may have been copied without it.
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

/**
 * True if both processes use the same kernel and mount. Only then does a refused connection prove that the holder has
 * exited; sockets of another machine or mount are unreachable from here.
 */
function sharesKernel(found: Holder, self: Holder): boolean {
  if (isOnOneDisk(found, self)) return true;
  const sameKernel = self.boot === '' ? found.host === self.host : found.boot === self.boot;
  return sameKernel && found.device === self.device;
}

/**
 * True if the file was local for both processes. Only one kernel uses a local disk at a time, so a holder from another
 * boot is dead whatever its host name. One side is not enough: a file server's local disk holds the locks of its remote
 * clients.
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

function describeSelf(path: string, token: string, liveness: LivenessSocket | undefined): Holder {
  return {
    pid: process.pid,
    host: hostname(),
    boot: readText('/proc/sys/kernel/random/boot_id'),
    started: startOf(process.pid),
    token,
    socket: liveness?.name,
    ...fileSystemOf(dirname(path)),
  };
}

/** Returns the process start time, field 22 of `/proc/<pid>/stat`. Field 2 is arbitrary text up to the last `)`. */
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
  return `, which cannot be checked from here${why}; if it is no longer running, remove ${path}`;
}

function held(path: string, by: string, reason?: DiskErrorReason): DiskError {
  return new DiskError('locked', path, `lock ${path}: held by ${by}`, { reason });
}
