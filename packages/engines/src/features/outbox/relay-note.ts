/** The record `outbox/NAME`, by which a relay tells the next one what it was doing when it ended. A help and no condition: nothing here rejects. */

import type { RecordStore } from '../../ports/backend.ts';
import { type EngineEnv, withTimeout } from '../../runtime/async/time.ts';
import type { LockHandle } from '../lock/lock-handle.ts';

/** Stored as JSON. Messages are called by their position and id, so that `retry` makes a new one. */
export interface Note {
  /** Relays in a row that have not removed it, this one included. */
  readonly relays: number;
  /** Messages, and how many relays have ended during their turn. */
  readonly blamed: Readonly<Record<string, number>>;
  /** The message whose turn it is. */
  readonly turn?: string | undefined;
}

export interface NotePlace {
  readonly env: EngineEnv;
  readonly records: RecordStore;
  readonly outbox: string;
}

const BLAMED_MAX = 8;
const ANSWER_MS = 2000;

/** For one term. */
export class RelayNote<Tx> {
  readonly #context: NotePlace;
  readonly #term: LockHandle<Tx>;
  #revision = 0n;
  #writing: Promise<void> = Promise.resolve();

  constructor(context: NotePlace, term: LockHandle<Tx>) {
    this.#context = context;
    this.#term = term;
  }

  /** Counts the relay before, if that has left its note, and writes this one's. Undefined when the record cannot be read. */
  async begin(): Promise<Note | undefined> {
    const { records, outbox } = this.#context;
    const answer = await this.#ask(async () => ({ stored: await records.get(`outbox/${outbox}`) }));
    if (answer === undefined) return undefined;
    this.#revision = answer.stored?.revision ?? 0n;
    const note = following(answer.stored && noteOf(answer.stored.value));
    await this.write(note);
    return note;
  }

  /** Undefined removes it. */
  write(note: Note | undefined): Promise<void> {
    this.#writing = this.#writing.then(async () => {
      // Who has the lease owns the record: a revision that he does not know is that of a write whose answer was lost.
      if ((await this.#ask(() => this.#put(note))) === false) await this.#ask(() => this.#put(note));
    });
    return this.#writing;
  }

  async #put(note: Note | undefined): Promise<boolean> {
    const { records, outbox } = this.#context;
    // A delivery may have computed beyond the lease. The engine would still take the write, if nobody else has come.
    this.#term.checkExpiry();
    if (this.#term.hasEnded) return true;
    const value = note && new TextEncoder().encode(JSON.stringify(note));
    const { stored, revision } = await records.put(`outbox/${outbox}`, value, this.#revision, this.#term);
    this.#revision = revision;
    return stored;
  }

  #ask<T>(call: () => Promise<T>): Promise<T | undefined> {
    return withTimeout(this.#context.env, ANSWER_MS, "request for the relay's crash record", call).catch(
      () => undefined,
    );
  }
}

function following(last: Note | undefined): Note {
  const { relays = 0, blamed = {}, turn } = last ?? {};
  const others = Object.entries(blamed).filter(([message]) => message !== turn);
  const all = turn === undefined ? others : [...others, [turn, (blamed[turn] ?? 0) + 1] as const];
  return { relays: relays + 1, blamed: Object.fromEntries(all.slice(-BLAMED_MAX)) };
}

/** One that was spoilt by hand counts as none. */
function noteOf(value: Uint8Array): Note | undefined {
  try {
    const note = JSON.parse(new TextDecoder().decode(value)) as Note;
    return Number.isSafeInteger(note.relays) ? { ...note, blamed: { ...note.blamed } } : undefined;
  } catch {
    return undefined;
  }
}
