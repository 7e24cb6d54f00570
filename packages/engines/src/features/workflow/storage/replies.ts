/**
 * Stores the replies to a workflow's requests. Each reply has its own key in the backend's record store. It is not in
 * the journal, because a restart may clear the journal before the caller has read the reply.
 */

import { Batcher } from '@quorate/env/async';
import type { StoredRecord } from '../../../ports/record-store.ts';
import { readRecords } from '../../../runtime/async/read-records.ts';
import { withTimeout } from '../../../runtime/async/time.ts';
import type { Context } from '../../../runtime/context.ts';
import { fingerprintOf } from '../../../runtime/fingerprint.ts';
import { REQUEST_TIMEOUT_MS } from '../../../runtime/intercept.ts';
import type { Reading } from '../../../runtime/values/values.ts';
import { OPERATOR_ID } from './format/generations.ts';
import { BATCH, packItem, unpackItem } from './format/records.ts';
import { messageKey, type Outcome, type Signal } from './format/run.ts';

/** How long a reply is kept. If the request has no `dedupeKey`, its sender deletes the reply after reading it. */
const REPLY_KEEP_MS = 7 * 86_400_000;
const REPLIES_PER_READ = 100;

/**
 * The stored reply to a request. Its kind is `unanswered` if the run received the request and then restarted without
 * replying.
 */
export type Reply = (Outcome | { readonly kind: 'unanswered' }) & Pick<Signal, 'fingerprint'>;

const prefixOf = (jobId: string): string => `workflow-replies/${jobId}/`;

/**
 * Returns the `replyTo` of a request, which is part of the key under which its reply is stored. It derives from the
 * run's `token`, so that two runs with the same id but different tokens do not share replies.
 */
export const replyAddressOf = (token: string | undefined, signal: Signal): string =>
  fingerprintOf([`${token} ${messageKey(signal)}`]).slice(0, 24);

/**
 * Returns the reply address at which a worker stores the error if `signal` fails schema validation. Only requests and
 * signals from an operator have such an address.
 */
export const rejectionAddressOf = (signal: Signal): string | undefined =>
  signal.replyTo ?? (signal.id.startsWith(OPERATOR_ID) ? replyAddressOf(undefined, signal) : undefined);

/** Returns the error messages of the operators' signals that a schema has rejected, by the id of the signal. */
export async function rejectionsOf(
  context: Context<unknown>,
  jobId: string,
  signals: readonly Signal[],
): Promise<Map<string, string>> {
  const rejections = new Map<string, string>();
  const read = async (signal: Signal): Promise<void> => {
    const { reply } = (await context.state(Replies).get(jobId, rejectionAddressOf(signal)!, 'inspect')) ?? {};
    if (reply?.kind === 'failed') rejections.set(signal.id, reply.error.message);
  };
  await Promise.all(signals.filter(({ id }) => id.startsWith(OPERATOR_ID)).map(read));
  return rejections;
}

/** Stores, reads and deletes the replies to workflow requests. Each `Coordinator` has one instance. */
export class Replies {
  readonly #context: Context<unknown>;
  /** The callers in this process that wait for a reply, by its key. */
  readonly #listeners = new Map<string, Set<() => void>>();
  readonly #reads: Batcher<string, StoredRecord | undefined>;

  constructor(context: Context<unknown>) {
    this.#context = context;
    const send = async (keys: readonly string[]): Promise<(StoredRecord | undefined)[]> => {
      const read = () => readRecords(context.backend.records, keys);
      const found = await withTimeout(context.env, REQUEST_TIMEOUT_MS, 'reading replies', read);
      return keys.map((key) => found.get(key));
    };
    this.#reads = new Batcher({ defer: BATCH.defer, itemsMax: REPLIES_PER_READ, concurrentMax: 1, send });
  }

  /** Stores a reply, unless the request already has a reply. */
  async put(jobId: string, replyTo: string, reply: Reply): Promise<void> {
    const { backend, values } = this.#context;
    const key = prefixOf(jobId) + replyTo;
    const text = JSON.stringify(reply.kind === 'unanswered' ? reply : packItem(values, reply));
    const { ttlApplied } = await backend.records.put(key, new TextEncoder().encode(text), 0n, undefined, REPLY_KEEP_MS);
    if (!ttlApplied) await backend.records.expire?.(key, REPLY_KEEP_MS);
    for (const listener of this.#listeners.get(key) ?? []) listener();
  }

  /** Returns a reply, and a function that deletes it. Concurrent calls are batched into one read. */
  async get(
    jobId: string,
    replyTo: string,
    reading: Reading,
  ): Promise<{ reply: Reply; remove(): Promise<unknown> } | undefined> {
    const { backend, values } = this.#context;
    const key = prefixOf(jobId) + replyTo;
    const record = await this.#reads.add(key);
    if (record === undefined) return undefined;
    const reply = unpackItem(values, JSON.parse(new TextDecoder().decode(record.value)) as Outcome, reading);
    return { reply, remove: () => backend.records.put(key, undefined, record.revision) };
  }

  /** Calls `listener` when `put()` on this instance has stored the reply. Other processes do not trigger it. */
  listen(jobId: string, replyTo: string, listener: () => void): Disposable {
    const key = prefixOf(jobId) + replyTo;
    const listeners = this.#listeners.getOrInsertComputed(key, () => new Set());
    listeners.add(listener);
    return {
      [Symbol.dispose]: () => {
        listeners.delete(listener);
        if (listeners.size === 0) this.#listeners.delete(key);
      },
    };
  }

  /** Deletes the replies of a run. */
  async deleteAll(jobId: string): Promise<void> {
    const { records } = this.#context.backend;
    for (const { key, revision } of await records.list(prefixOf(jobId))) await records.put(key, undefined, revision);
  }
}
