/**
 * Serves a client's requests on whichever node receives them, by dividing them among the ranges. It makes one attempt
 * and keeps no state: the client retries, and the ranges finish or abort whatever a failed coordinator leaves.
 */

import { NO_TIMESTAMP } from '../leader/command-batcher.ts';
import { WATCH_MS } from '../leader/range-leader.ts';
import { DIRECTORY_GROUP } from '../protocol/directory.ts';
import { type ClientRequest, MOVED, type Page, type Reply, type Scan } from '../protocol/messages.ts';
import { clip, containsSpan, type Span } from '../protocol/spans.ts';
import {
  ATTEMPT_WINDOW_TICKS,
  type AttemptId,
  anchorOf,
  type Check,
  type Mutation,
  type Transaction,
  timestampDigits,
} from '../protocol/transactions.ts';
import { CALL_TIMEOUT_MS, type Router } from '../routing/router.ts';
import type { Timestamps } from '../time/timestamps.ts';
import { isOutrankedBy, refusalOf } from './refusals.ts';

/** Pages beyond this size are left for the client's next request. */
const RESPONSE_BYTES_SOFT_MAX = 4 * 1024 * 1024;

interface Part extends Transaction {
  readonly reads: Span[];
  readonly checks: Check[];
  readonly mutations: Mutation[];
}

export class Coordinator {
  readonly #router: Router;
  readonly #timestamps: Timestamps;

  constructor(router: Router, timestamps: Timestamps) {
    this.#router = router;
    this.#timestamps = timestamps;
  }

  /** The router must have a directory. */
  serve(request: ClientRequest): Promise<Reply> {
    switch (request.kind) {
      case 'read':
        return this.#read(request.at, request.scans);
      case 'commit':
        return this.#commit(request.id, request.settledBelow, request.transaction);
      case 'settle':
        return this.#router.propose(request.anchor, request);
      case 'wait':
        return this.#wait(request.checks);
      default:
        return this.#router.call(DIRECTORY_GROUP, request);
    }
  }

  /** Serves each scan from the range in which it begins. */
  async #read(snapshot: number, scans: readonly Scan[]): Promise<Reply> {
    const at = snapshot || (await this.#timestamps.forSnapshot());
    if (at === undefined) return NO_TIMESTAMP;
    const router = this.#router;
    const groups = groupBy(
      scans,
      (scan) => (scan.reverse ? router.ownersOf(scan).at(-1)! : router.ownerOf(scan.start)).id,
    );
    const calls = Array.from(groups, ([group, own]) => router.call(group, { kind: 'read', at, scans: own }));
    if (calls.length === 1) return calls[0]!;
    const replies = await Promise.all(calls);
    const pages = new Map<Scan, Page>();
    let bytes = 0;
    for (const [i, own] of [...groups.values()].entries()) {
      const reply = replies[i]!;
      if (reply.kind !== 'pages') return reply;
      for (const [j, scan] of own.entries()) {
        const page = bytes < RESPONSE_BYTES_SOFT_MAX ? reply.pages[j]! : { entries: [], count: 0, rest: scan };
        for (const { key, data } of page.entries) bytes += key.length + data.length;
        pages.set(scan, page);
      }
    }
    return { kind: 'pages', at, pages: scans.map((scan) => pages.get(scan)!) };
  }

  async #commit(id: AttemptId, settledBelow: number, asked: Transaction): Promise<Reply> {
    const router = this.#router;
    const anchor = anchorOf(asked);
    const isStamped = asked.mutations.some(({ kind }) => kind === 'set-versionstamped');
    const transaction = isStamped ? await this.#withStampedSpans(id, asked) : asked;
    if (transaction === undefined) return NO_TIMESTAMP;
    const parts = this.#divide(transaction);
    if (parts === undefined) return MOVED;
    const home = router.ownerOf(anchor).id;
    const part = parts.get(home) ?? emptyPart(0);
    parts.delete(home);
    const participants = Array.from(parts.values(), anchorOf);

    const refusals = parts.size === 0 ? [] : await this.#prepare(id, anchor, parts);
    if (refusals.length > 0 && isOutrankedBy(part, refusalOf(refusals)!)) {
      // Home has not been asked, and its objection may be the one that a single range would report.
      const validated = { ...part, mutations: [] };
      participants.push(anchorOf(validated));
      refusals.push(...(await this.#prepare(id, anchor, new Map([[home, validated]]))));
    }
    let reply = refusalOf(refusals);
    reply ??= await router.call(home, {
      kind: 'propose',
      command: { kind: 'commit', id, settledBelow, anchor, part, participants },
    });
    // After a commit, home tells the participants. After an unknown outcome, they ask home.
    if (reply.kind !== 'committed' && reply.kind !== 'unknown') {
      for (const key of participants) void router.propose(key, { kind: 'resolve', id, key, stamp: undefined });
    }
    return reply;
  }

  /** Returns the replies of the ranges that have not prepared their parts. */
  async #prepare(id: AttemptId, anchor: string, parts: ReadonlyMap<number, Transaction>): Promise<Reply[]> {
    const replies = await Promise.all(
      Array.from(parts, ([group, part]) =>
        this.#router.call(group, { kind: 'propose', command: { kind: 'prepare', id, anchor, part } }),
      ),
    );
    return replies.filter(({ kind }) => kind !== 'ok');
  }

  /** Widens each versionstamped key to all keys that it can become: from now until the attempt can no longer commit. */
  async #withStampedSpans(id: AttemptId, transaction: Transaction): Promise<Transaction | undefined> {
    const now = await this.#timestamps.forSnapshot();
    if (now === undefined) return undefined;
    const [first, last] = [timestampDigits(now), timestampDigits(Math.max(now, id.birth + ATTEMPT_WINDOW_TICKS) + 1)];
    const mutations = transaction.mutations.map((mutation) =>
      mutation.kind === 'set-versionstamped'
        ? { ...mutation, start: `${mutation.start}\x02${first}`, end: `${mutation.start}\x02${last}` }
        : mutation,
    );
    return { ...transaction, mutations };
  }

  /** Returns undefined if a versionstamped key could fall on either side of a boundary. Later, it no longer can. */
  #divide({ readAt, reads, checks, mutations }: Transaction): Map<number, Part> | undefined {
    const router = this.#router;
    const parts = new Map<number, Part>();
    const partOf = (group: number): Part => {
      if (!parts.has(group)) parts.set(group, emptyPart(readAt));
      return parts.get(group)!;
    };
    for (const mutation of mutations) {
      const owner = router.ownerOf(mutation.start);
      if (!containsSpan(owner, mutation)) return undefined;
      partOf(owner.id).mutations.push(mutation);
    }
    for (const check of checks) partOf(router.ownerOf(check.key).id).checks.push(check);
    for (const span of reads) for (const owner of router.ownersOf(span)) partOf(owner.id).reads.push(clip(span, owner));
    return parts;
  }

  #wait(checks: readonly Check[]): Promise<Reply> {
    const groups = groupBy(checks, ({ key }) => this.#router.ownerOf(key).id);
    return Promise.race(
      Array.from(groups, ([group, own]) =>
        this.#router.call(group, { kind: 'wait', checks: own }, WATCH_MS + CALL_TIMEOUT_MS / 2),
      ),
    );
  }
}

function emptyPart(readAt: number): Part {
  return { readAt, reads: [], checks: [], mutations: [] };
}

function groupBy<T>(items: readonly T[], groupOf: (item: T) => number): Map<number, T[]> {
  const groups = new Map<number, T[]>();
  for (const item of items) {
    const group = groupOf(item);
    const own = groups.get(group);
    if (own === undefined) groups.set(group, [item]);
    else own.push(item);
  }
  return groups;
}
