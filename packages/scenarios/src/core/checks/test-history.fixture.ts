/** Builds input for the checks: a command log and a client history. It also collects the reported violations. */

import type { KeyValue, RangeResponse, WriteResponse } from '@quorate/cluster/core';
import { type Command, encodeBatch, encodeCommand, type SessionHeader } from '@quorate/cluster/core/codec';
import { markedValue } from '../oracle/marks.ts';
import { type ReferenceLease, ReferenceStore } from '../oracle/reference-store.ts';
import { Violations } from '../violations.ts';
import { OperationLog, type Recorded, type Touch } from '../workload/operation-log.ts';

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

export class TestHistory {
  readonly violations: Violations = new Violations(() => 0);
  /** Marks that were applied twice. */
  readonly twice: number[] = [];
  readonly expired: ReferenceLease[] = [];
  repetitions = 0;
  readonly reference: ReferenceStore = new ReferenceStore({
    twice: (mark) => void this.twice.push(mark),
    expired: (lease) => void this.expired.push(lease),
    repeated: () => {
      this.repetitions += 1;
    },
  });
  readonly operations: OperationLog = new OperationLog(() => 0);

  /** The distinct names of the checks that reported a violation. */
  get found(): string[] {
    return [...new Set(this.violations.found.map(({ check }) => check))];
  }

  commit(command: Command, header?: SessionHeader): void {
    this.reference.apply(encodeBatch([encodeCommand(command, header)]));
  }

  /** Commits a put with this mark and returns its revision. */
  put(key: string, mark: number, lease = 0): number {
    this.commit({ kind: 'put', key: bytes(key), value: bytes(markedValue(mark)), lease });
    return this.reference.revision;
  }

  begin(text: string, mark = 0, touches: readonly Touch[] = [], client = 'c1'): Recorded {
    return this.operations.begin(client, text.split(' ')[0]!, text, mark, touches);
  }
}

export function putAnswer(revision: number): WriteResponse {
  return { kind: 'put', revision };
}

export function rangeAnswer(revision: number, ...kvs: readonly KeyValue[]): RangeResponse {
  return { kind: 'range', revision, kvs, more: false, count: kvs.length };
}

/** Builds a key-value pair with the value of a mark and the given revisions. */
export function keyValue(
  key: string,
  mark: number,
  createRevision: number,
  modRevision: number = createRevision,
  version = 1,
): KeyValue {
  return { key: bytes(key), value: bytes(markedValue(mark)), createRevision, modRevision, version, lease: 0 };
}
