/**
 * Reserves file descriptors for the process's own use. A node that cannot open its next log segment must stop, so each
 * kind of incoming connection is accepted only up to a threshold.
 */
import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';

/**
 * The kind of an incoming connection: an ordinary client, one of a port's `FIRST_CLIENTS` (which other ports must not
 * crowd out), a health probe, or another node.
 */
export type Caller = 'client' | 'first' | 'probe' | 'peer';

/** Reserve 150 descriptors, as etcd does, or a third of the limit if that is less. */
const RESERVED_MAX = 150;
const RESERVED_DIVISOR = 3;

/** Returns, for each kind of connection, the number of descriptors in use at which it is rejected. */
export function descriptorBounds(limit: number): Readonly<Record<Caller, number>> {
  const kept = Math.min(RESERVED_MAX, Math.floor(limit / RESERVED_DIVISOR));
  const leaving = (share: number): number => limit - Math.floor(kept * share);
  return { client: leaving(1), first: leaving(2 / 3), probe: leaving(1 / 2), peer: leaving(1 / 3) };
}

let bounds: Readonly<Record<Caller, number>> | undefined;

/**
 * Checks whether a newly accepted connection may stay open. The system assigns the lowest free descriptor, so the
 * socket's number shows how many the whole process is using. Always true on Windows, which has no such numbers.
 */
export function hasDescriptorFor(caller: Caller, socket: Socket): boolean {
  const { fd } = (socket as unknown as { readonly _handle?: { readonly fd?: number } | null })._handle ?? {};
  if (fd === undefined) return true;
  bounds ??= descriptorBounds(openFilesMax());
  return fd < bounds[caller];
}

/** Returns this process's `ulimit -n`, after Node.js raised it at startup. */
function openFilesMax(): number {
  let text: string | undefined;
  try {
    text = /^Max open files\s+(\S+)/m.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1];
  } catch {
    text = limitOfReport();
  }
  const limit = Number(text);
  return limit > 0 ? limit : Number.POSITIVE_INFINITY;
}

/** Reads the limit from the diagnostic report, which is slower but works on all platforms. */
function limitOfReport(): string | undefined {
  const report = process.report.getReport() as { userLimits?: { open_files?: { soft?: string | number } } };
  return report.userLimits?.open_files?.soft?.toString();
}
