/**
 * The stored form of a job: a JSON array of its fields behind a format tag, with null for unset fields. An array is
 * half the size of an object, and every decoded job has the same shape, which keeps the model's transitions on V8's
 * fast path. A short payload is stored in place of the field `size`.
 *
 * Add new fields at the end. The compiler rejects `jobOf` until it has every field of the model.
 */

import type { Job } from '../../queue-model/job.ts';
import { parseTagged, taggedJson } from '../../support/format-tag.ts';

type EveryField = { readonly [Name in keyof Required<Job>]: Job[Name] };

export interface JobRow {
  readonly job: Job;
  /** The job's payload, if it is short enough to be stored inline. A longer one is in the table `quorate_job_data`. */
  readonly data: string | undefined;
}

function jobOf(fields: ReturnType<JSON['parse']>): EveryField {
  let at = 0;
  const next = () => fields[at++] ?? undefined;
  return {
    id: next(),
    seq: next(),
    place: next(),
    stage: next(),
    added: next(),
    due: next(),
    size: next(),
    priority: next(),
    attempt: next(),
    crashes: next(),
    limit: next(),
    started: next(),
    claim: next(),
    resultSize: next(),
    options: next(),
    key: next(),
    turn: next(),
    dedupe: next(),
    cancelling: next(),
    progress: next(),
    error: next(),
    journal: next(),
    inbox: next(),
    version: next(),
    named: next(),
    signals: next(),
    signalBytes: next(),
    closed: next(),
    terms: next(),
    ending: next(),
    output: next(),
    journalFrom: next(),
    inboxFrom: next(),
    outputFrom: next(),
    fingerprint: next(),
  };
}

const FIELDS = /* @__PURE__ */ Object.keys(/* @__PURE__ */ jobOf([])) as (keyof Job)[];
const SIZE_AT = /* @__PURE__ */ FIELDS.indexOf('size');

export function decodeJob(record: string): JobRow {
  const fields = parseTagged(record);
  const data = typeof fields[SIZE_AT] === 'string' ? fields[SIZE_AT] : undefined;
  if (data !== undefined) fields[SIZE_AT] = data.length;
  return { job: jobOf(fields), data };
}

export function encodeJob({ job, data }: JobRow): string {
  const fields = FIELDS.map((name) => job[name]);
  fields[SIZE_AT] = data ?? job.size;
  while (fields.at(-1) === undefined) fields.pop();
  return taggedJson(fields);
}
