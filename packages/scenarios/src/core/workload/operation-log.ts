/** The history of client calls and their results, in call order. */
import type { CoreError } from '@quorate/cluster/core';

/**
 * The state of a call. `answered` means success, `refused` means definitely not applied, and `unknown` means either.
 */
export type Outcome = 'pending' | 'answered' | 'refused' | 'unknown';

/** One client call and its result. */
export interface Recorded {
  readonly client: string;
  readonly kind: string;
  /** A human-readable description. */
  readonly text: string;
  /** The unique number by which a write is found in the log. 0 for reads. */
  readonly mark: number;
  /** The keys that the call reads or writes. Empty if the linearizability check should ignore the call. */
  readonly touches: readonly Touch[];
  /** The position of the call in a single sequence of all calls and returns. `return` uses the same sequence. */
  readonly call: number;
  readonly callMs: number;
  return: number;
  returnMs: number;
  outcome: Outcome;
  answer: string | undefined;
  error: CoreError | undefined;
  /** For a read, the value found for each key in `touches`. */
  values: readonly (string | undefined)[];
}

/** A call's access to one key. */
export interface Touch {
  readonly key: string;
  readonly kind: 'read' | 'write' | 'compare-and-set';
  /** The value written, or undefined for a delete. */
  readonly value: string | undefined;
  /** The value that a compare-and-set expects. */
  readonly expected?: string | undefined;
}

export class OperationLog {
  readonly all: Recorded[] = [];
  readonly #nowMs: () => number;
  readonly #changed: ((recorded: Recorded) => void) | undefined;
  #sequence = 0;
  #marks = 0;

  /** `changed` is called when a call begins and again when it ends. */
  constructor(nowMs: () => number, changed?: (recorded: Recorded) => void) {
    this.#nowMs = nowMs;
    this.#changed = changed;
  }

  /** Returns a new mark: the unique number by which a write is later found in the log. */
  nextMark(): number {
    this.#marks += 1;
    return this.#marks;
  }

  begin(client: string, kind: string, text: string, mark: number, touches: readonly Touch[] = []): Recorded {
    const recorded: Recorded = {
      client,
      kind,
      text,
      mark,
      touches,
      call: ++this.#sequence,
      callMs: this.#nowMs(),
      return: Number.POSITIVE_INFINITY,
      returnMs: Number.POSITIVE_INFINITY,
      outcome: 'pending',
      answer: undefined,
      error: undefined,
      values: [],
    };
    this.all.push(recorded);
    this.#changed?.(recorded);
    return recorded;
  }

  answered(recorded: Recorded, answer: string): void {
    recorded.outcome = 'answered';
    recorded.answer = answer;
    this.#end(recorded);
  }

  failed(recorded: Recorded, error: CoreError): void {
    recorded.outcome = error.outcome === 'not-applied' ? 'refused' : 'unknown';
    recorded.error = error;
    this.#end(recorded);
  }

  #end(recorded: Recorded): void {
    recorded.return = ++this.#sequence;
    recorded.returnMs = this.#nowMs();
    this.#changed?.(recorded);
  }

  /** The number of calls by kind and outcome. */
  get counts(): Map<string, Record<Outcome, number>> {
    const counts = new Map<string, Record<Outcome, number>>();
    for (const { kind, outcome } of this.all) {
      const row = counts.get(kind) ?? { pending: 0, answered: 0, refused: 0, unknown: 0 };
      row[outcome] += 1;
      counts.set(kind, row);
    }
    return counts;
  }
}

export function describeOperation(recorded: Recorded): string {
  const { client, text, callMs, returnMs, outcome, answer, error } = recorded;
  const ended = returnMs === Number.POSITIVE_INFINITY ? '…' : returnMs.toFixed(1);
  const result = answer ?? (error === undefined ? outcome : `${outcome}: ${error.code}`);
  return `${callMs.toFixed(1)}–${ended} ms ${client}: ${text} → ${result}`;
}
