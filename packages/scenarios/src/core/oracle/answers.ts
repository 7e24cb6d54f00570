/** Formats responses as text, so that actual and expected responses can be compared and displayed. */
import type { KeyValue, RangeResponse, TxnOperationResponse, WriteResponse } from '@quorate/cluster/core';
import type { Version } from './key-history.ts';
import { nameOf } from './large-values.ts';

const decoder = new TextDecoder();

export function textOf(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

export function versionOf(kv: KeyValue): Version {
  const { createRevision, modRevision, version, lease } = kv;
  return { key: textOf(kv.key), value: nameOf(kv.value), createRevision, modRevision, version, lease };
}

export function showVersion(version: Version | undefined): string {
  if (version === undefined) return 'nothing';
  const lease = version.lease === 0 ? '' : ` lease ${version.lease}`;
  return `${version.key}=${version.value} (created ${version.createRevision}, changed ${version.modRevision}, version ${version.version}${lease})`;
}

export function showVersions(versions: readonly Version[]): string {
  return `[${versions.map(showVersion).join(', ')}]`;
}

export function showRange(response: RangeResponse): string {
  return showVersions(response.kvs.map(versionOf));
}

function showPart(response: TxnOperationResponse): string {
  switch (response.kind) {
    case 'put':
      return 'put';
    case 'delete-range':
      return `deleted ${response.deleted}`;
    case 'range':
      return showRange(response);
    case 'txn':
      return `${response.succeeded} ${response.responses.map(showPart).join('; ')}`;
  }
}

/** Formats the response to a write. */
export function showAnswer(response: WriteResponse): string {
  switch (response.kind) {
    case 'put':
      return `revision ${response.revision}: put`;
    case 'delete-range':
      return `revision ${response.revision}: deleted ${response.deleted}`;
    case 'txn':
      return `revision ${response.revision}: ${response.succeeded} ${response.responses.map(showPart).join('; ')}`;
    case 'add':
      return `revision ${response.revision}: sum ${response.value}`;
    default:
      return `revision ${response.revision}: ${response.kind}`;
  }
}

/**
 * Reads a response in the format of `showAnswer`. `revision` is NaN if the text has none, and `succeeded` is false only
 * for a transaction whose comparison failed.
 */
export function parseAnswer(answer: string): { readonly revision: number; readonly succeeded: boolean } {
  return { revision: Number(/^revision (\d+): /.exec(answer)?.[1]), succeeded: !answer.includes(': false') };
}
