/** Journals and inboxes. Each record is the key `list/<id>/<list>/<position>`, written together with its job. */

import type { InboxResult, InboxWrite, JournalPage, JournalRead, JournalWrite } from '../../../ports/journal-store.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { hex, type Job } from '../../queue-model/job.ts';
import { appended, inboxStateOf, posted } from '../../queue-model/journals.ts';
import { inboxResultOf } from '../../support/inbox-results.ts';
import { PAGE_MAX_BYTES, PAGE_RECORDS_MAX } from '../../support/journal-pages.ts';
import type { Operation } from '../client.ts';
import type { JobTable, Transition } from './job-table.ts';
import { listsPrefix } from './layout.ts';

/**
 * A range is bounded only by a count, so a scan starts with this many records, and continues by their sizes. That many
 * always fit in a response.
 */
const FIRST_SCAN = 4;
const SCANS_AT_ONCE = 16;

const positionKey = (position: number): string => hex(position, 8);
const prefixOf = (id: string, list: JournalRead['list']): string => `${listsPrefix(id)}${list}/`;

export async function append(table: JobTable, writes: readonly JournalWrite[]): Promise<(number | undefined)[]> {
  const byId = new Map(writes.map((write) => [write.id, write]));
  const repeated: Job[] = [];
  const transition = (job: Job): Job | undefined => {
    const next = appended(job, byId.get(job.id)!);
    return next === job ? void repeated.push(job) : next;
  };
  const also = ({ id }: Job): Operation[] => {
    const { position, record } = byId.get(id)!;
    return [table.directory.put(prefixOf(id, 'journal') + positionKey(position), record)];
  };
  const changed = await table.update([...byId.keys()], transition, { wakes: false, also });
  const lengths = new Map([...changed, ...repeated].map(({ id, inbox = 0 }) => [id, inbox]));
  return writes.map(({ id }) => lengths.get(id));
}

export async function post(table: JobTable, writes: readonly InboxWrite[]): Promise<InboxResult[]> {
  const byId = new Map(writes.map((write) => [write.id, write]));
  const results = new Map<string, InboxResult>();
  const transition: Transition = (job, at) => {
    results.set(job.id, inboxResultOf(inboxStateOf(job), byId.get(job.id)!));
    return posted(job, byId.get(job.id)!, at);
  };
  const also = ({ id, inbox }: Job): Operation[] => [
    table.directory.put(prefixOf(id, 'inbox') + positionKey(inbox! - 1), byId.get(id)!.record),
  ];
  // One attempt, so that a job that keeps changing cannot delay or fail the others.
  const { lost } = await table.tryUpdate(await table.load([...byId.keys()]), transition, { wakes: true, also });
  for (const id of lost) results.set(id, 'locked');
  return writes.map(({ id }) => results.get(id) ?? 'ended');
}

export async function load({ directory }: JobTable, reads: readonly JournalRead[]): Promise<JournalPage> {
  const records = reads.map((): string[] => []);
  let complete = reads.length;
  let count = 0;
  let sizeBytes = 0;
  const isFull = (): boolean => count >= PAGE_RECORDS_MAX || sizeBytes >= PAGE_MAX_BYTES;
  const readOne = async ({ id, list, from }: JournalRead, index: number): Promise<void> => {
    const found = records[index]!;
    for (let limit = FIRST_SCAN; !isFull(); ) {
      const options = { limit, from: positionKey(from + found.length) };
      const page = await directory.scan(prefixOf(id, list), options).catch((error: unknown) => {
        if (limit > FIRST_SCAN && error instanceof EngineError && error.reason === 'too-large') return undefined;
        throw error;
      });
      if (page === undefined) {
        limit = FIRST_SCAN;
        continue;
      }
      if (page.count > 0 && isFull()) break;
      let largest = 1;
      for (const { value } of page.entries) {
        found.push(value);
        count++;
        sizeBytes += value.length;
        largest = Math.max(largest, value.length);
      }
      if (page.entries.length === page.count) return;
      limit = Math.max(FIRST_SCAN, Math.min(4 * limit, Math.floor(PAGE_MAX_BYTES / largest)));
    }
    complete = Math.min(complete, index);
  };
  for (let start = 0; start < reads.length; start += SCANS_AT_ONCE)
    await Promise.all(reads.slice(start, start + SCANS_AT_ONCE).map((read, offset) => readOne(read, start + offset)));
  return { records, complete };
}
