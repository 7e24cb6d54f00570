/**
 * The stored form of a job: a JSON array of its fields, with null for those that are not set. It is half the size of an
 * object, and every decoded job has the same shape, which keeps the model's transitions on V8's fast path.
 *
 * Add new fields at the end. The compiler rejects `decodeJob` until it has every field of the model.
 */
import type { Job } from '../../queue-model/job.ts';

type EveryField = { readonly [Name in keyof Required<Job>]: Job[Name] };

export function decodeJob(record: string): EveryField {
  const fields = JSON.parse(record);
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
  };
}

const FIELDS = /* @__PURE__ */ Object.keys(/* @__PURE__ */ decodeJob('[]')) as (keyof Job)[];

export function encodeJob(job: Job): string {
  const fields = FIELDS.map((name) => job[name]);
  while (fields.at(-1) === undefined) fields.pop();
  return JSON.stringify(fields);
}
