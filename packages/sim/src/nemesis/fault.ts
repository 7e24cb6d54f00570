/**
 * A fault as plain data: its time, targets and duration. A run's faults are a list, which can be displayed, replayed
 * and minimised. Each fault includes its own end, so any of them can be removed from the list.
 */
import type { Cut, LinkQuality } from '../net/index.ts';

interface Timed {
  /** The start time in milliseconds after the nemesis was created. */
  readonly atMs: number;
  readonly forMs: number;
}

/** A fault on named nodes. `@leader` stands for the leader at the time the fault begins. */
interface Targeted extends Timed {
  readonly nodes: readonly string[];
}

export type Fault =
  /** A network partition: the listed directions carry no traffic. `shape` is a display label. */
  | (Timed & { readonly kind: 'cut'; readonly shape: string; readonly cuts: readonly Cut[] })
  /** All traffic to and from the nodes is held, and then delivered in a burst. */
  | (Targeted & { readonly kind: 'clog' })
  | (Timed & { readonly kind: 'degrade'; readonly quality: Partial<LinkQuality> })
  /** All connections of the nodes are reset. */
  | (Targeted & { readonly kind: 'reset' })
  /** `kill -9` and a restart. */
  | (Targeted & { readonly kind: 'kill' })
  /** A power failure, in which unsynced data is lost or torn, and a restart. */
  | (Targeted & { readonly kind: 'crash' })
  | (Targeted & { readonly kind: 'pause' })
  /** The machine is suspended, including its monotonic clock and its network. */
  | (Targeted & { readonly kind: 'suspend' })
  | (Targeted & { readonly kind: 'drift'; readonly ppm: number })
  /** The wall clock jumps by `byMs`, and jumps back when the fault ends. */
  | (Targeted & { readonly kind: 'jump'; readonly byMs: number })
  /** The wall clock jumps back and forth every `periodMs`. */
  | (Targeted & { readonly kind: 'strobe'; readonly byMs: number; readonly periodMs: number })
  | (Targeted & { readonly kind: 'slow-disk'; readonly factor: number })
  /** Disk syncs hang until the fault ends. */
  | (Targeted & { readonly kind: 'stuck-sync' })
  /** The disk has only `freeBytes` of free space. */
  | (Targeted & { readonly kind: 'disk-full'; readonly freeBytes: number })
  /** The next sync fails and loses the changes that it covered. */
  | (Targeted & { readonly kind: 'failed-sync' })
  | (Targeted & { readonly kind: 'failed-write' })
  /** The node is killed, and restarted with a bit flipped in one of its files. */
  | (Targeted & { readonly kind: 'bit-flip' })
  /** The node is killed, and restarted with an empty disk. */
  | (Targeted & { readonly kind: 'new-disk' })
  /**
   * The disk is rolled back to its state at the start of the fault. The node is killed and restarted at the end of the
   * fault, or shortly afterwards if `mayForget` does not allow it yet.
   */
  | (Targeted & { readonly kind: 'old-disk' });

export type FaultKind = Fault['kind'];

/** A placeholder for the leader at the time a fault begins. Valid in `nodes` and as either end of a cut. */
export const LEADER = '@leader';

/** Returns a one-line description of a fault. */
export function describeFault(fault: Fault): string {
  const { kind, atMs, forMs, ...rest } = fault;
  const details = Object.entries(rest).map(([name, value]) => {
    if (name === 'cuts') return (value as readonly Cut[]).map((cut) => `${cut.from}>${cut.to}`).join(' ');
    if (name === 'nodes') return (value as readonly string[]).join(' ');
    return `${name} ${typeof value === 'object' ? JSON.stringify(value) : value}`;
  });
  return `${kind} at ${atMs} ms for ${forMs} ms: ${details.join(', ')}`;
}

/** Serialises faults with one JSON object per line. */
export function formatFaults(faults: readonly Fault[]): string {
  return faults.map((fault) => `${JSON.stringify(fault)}\n`).join('');
}

/** Parses the output of `formatFaults`. Throws a `SyntaxError` or `RangeError` that names the line. */
export function parseFaults(text: string): Fault[] {
  const faults: Fault[] = [];
  for (const [index, line] of text.split('\n').entries()) {
    if (line.trim() === '') continue;
    const fault = parsed(line, index + 1);
    if (!isFault(fault)) throw new RangeError(`line ${index + 1} is not a valid fault: ${line}`);
    faults.push(fault);
  }
  return faults;
}

function parsed(line: string, number: number): Fault {
  try {
    return JSON.parse(line) as Fault;
  } catch (cause) {
    throw new SyntaxError(`line ${number} is not a valid fault: ${(cause as Error).message}`, { cause });
  }
}

/** The required fields of each kind, besides `atMs` and `forMs`. */
const SHAPES: Readonly<Record<FaultKind, Readonly<Record<string, 'string' | 'number' | 'object'>>>> = {
  cut: { shape: 'string', cuts: 'object' },
  clog: { nodes: 'object' },
  degrade: { quality: 'object' },
  reset: { nodes: 'object' },
  kill: { nodes: 'object' },
  crash: { nodes: 'object' },
  pause: { nodes: 'object' },
  suspend: { nodes: 'object' },
  drift: { nodes: 'object', ppm: 'number' },
  jump: { nodes: 'object', byMs: 'number' },
  strobe: { nodes: 'object', byMs: 'number', periodMs: 'number' },
  'slow-disk': { nodes: 'object', factor: 'number' },
  'stuck-sync': { nodes: 'object' },
  'disk-full': { nodes: 'object', freeBytes: 'number' },
  'failed-sync': { nodes: 'object' },
  'failed-write': { nodes: 'object' },
  'bit-flip': { nodes: 'object' },
  'new-disk': { nodes: 'object' },
  'old-disk': { nodes: 'object' },
};

function isFault(value: Fault): boolean {
  if (typeof value !== 'object' || value === null) return false;
  const shape = Object.hasOwn(SHAPES, value.kind) ? SHAPES[value.kind] : undefined;
  if (shape === undefined) return false;
  const fields = value as unknown as Record<string, unknown>;
  return Object.entries({ ...shape, atMs: 'number', forMs: 'number' }).every(
    ([name, type]) => typeof fields[name] === type && fields[name] !== null,
  );
}
