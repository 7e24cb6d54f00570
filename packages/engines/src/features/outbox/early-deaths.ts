/**
 * A delivery may be what ends its process, and then that of each relay after it. So a relay leaves a note before its first delivery, and removes it when it has lived for a
 * while. Who finds that two before him have not, lets messages take turns and notes whose it is: the next death counts against that one.
 */
import { Instant } from '@quorate/patterns/base';
import { type EngineEnv, sleepUnlessAborted } from '../../runtime/async/time.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { type Note, type NotePlace, RelayNote } from './relay-note.ts';

export interface Sending {
  /** The same for each relay. */
  readonly name: string;
  /** Gives whether it was taken. */
  send(): Promise<boolean>;
  park(why: string): void;
}

export interface DeathRules {
  readonly sendMs: number;
  /** During the turn of one message, before that is parked. */
  readonly deathsMax: number;
  /** Called when messages begin to take turns. */
  onSuspicion(deaths: number): void;
}

interface Waiting extends Sending {
  /** Follows its delivery, or is over without one. */
  begun(sent?: Promise<unknown>): void;
}

/** A single one may have had any reason. */
const DEATHS_SUSPECT = 2;
/** A relay has lived for a while when it has had nothing under way for so long, or at the latest after `WATCH_MS`. */
const QUIET_MS = 1000;
const WATCH_MS = 60_000;
/** Or when so many have had their turn, and ended: what has ended the others is among the oldest. */
const TURNS_MAX = 128;
/** Then the next begins beside it, for a receiver may hang. Twice as long after each further death, which may come slowly. */
const TURN_MS = 2500;
/** Of that, after a failure: what a delivery has left behind may throw a moment later. */
const LINGERING_PART = 0.1;
/** For all together that were never blamed: else many that fail would keep the culprit from its turn. */
const LINGERING_MAX_MS = 3000;

/** For one term. */
export class EarlyDeaths<Tx> {
  readonly #env: EngineEnv;
  readonly #rules: DeathRules;
  readonly #record: RelayNote<Tx>;
  readonly #over = new AbortController();
  /** Undefined before the first delivery. */
  #note: Promise<Note | undefined> | undefined;
  readonly #waiting: Waiting[] = [];
  #hasTurn = false;
  #turns = 0;
  #lingeredMs = 0;
  /** Admitted and not ended; those that wait for their turn too. */
  #admitted = 0;
  #quiet: Disposable | undefined;
  #latest: Disposable | undefined;
  #removed: Promise<void> | undefined;

  constructor(context: NotePlace, term: LockHandle<Tx>, rules: DeathRules) {
    this.#env = context.env;
    this.#rules = rules;
    this.#record = new RelayNote(context, term);
  }

  /** Sends it when it may go, or parks it. */
  admit(sending: Sending): Promise<unknown> {
    return this.#over.signal.aborted ? sending.send() : this.#watched(sending);
  }

  /** The process has survived. Never rejects. */
  end(): Promise<void> {
    this.#over.abort();
    this.#quiet?.[Symbol.dispose]();
    this.#latest?.[Symbol.dispose]();
    this.#removed ??= Promise.resolve(this.#note).then((note) => note && this.#record.write(undefined));
    return this.#removed;
  }

  async #watched(sending: Sending): Promise<void> {
    this.#admitted += 1;
    this.#quiet?.[Symbol.dispose]();
    this.#latest ??= this.#endIn(WATCH_MS);
    try {
      this.#note ??= this.#record.begin();
      const note = await this.#note;
      if (note === undefined || note.relays <= DEATHS_SUSPECT) return void (await sending.send());
      await new Promise((begun) => {
        this.#waiting.push({ ...sending, begun });
        if (!this.#hasTurn) void this.#giveTurns(note);
      });
    } finally {
      this.#admitted -= 1;
      this.#endIfQuiet();
    }
  }

  async #giveTurns(note: Note): Promise<void> {
    this.#hasTurn = true;
    if (this.#turns === 0 && !this.#over.signal.aborted) this.#rules.onSuspicion(note.relays - 1);
    const blameOf = ({ name }: Sending): number => note.blamed[name] ?? 0;
    // Those that were read together come together.
    await undefined;
    while (this.#waiting.length > 0 && !this.#over.signal.aborted) {
      // One that was blamed for the deed of an earlier one gets out before that can strike again.
      const next = this.#waiting.reduce((first, each) => (blameOf(each) > blameOf(first) ? each : first));
      this.#waiting.splice(this.#waiting.indexOf(next), 1);
      await this.#giveTurn(note, next, blameOf(next));
      if (++this.#turns >= TURNS_MAX && this.#admitted === this.#waiting.length) void this.end();
    }
    this.#hasTurn = false;
    for (const each of this.#waiting.splice(0)) each.begun(each.send());
    this.#endIfQuiet();
  }

  async #giveTurn(note: Note, { name, send, park, begun }: Waiting, deaths: number): Promise<void> {
    const { signal } = this.#over;
    const turnMs = Math.min(this.#rules.sendMs, TURN_MS * 2 ** (note.relays - DEATHS_SUSPECT - 1));
    if (deaths >= this.#rules.deathsMax) {
      park(`${deaths} relays crashed or lost their lease while delivering this message`);
      begun();
      // For that to be written, before the next may end the process.
      return sleepUnlessAborted(this.#env, LINGERING_PART * turnMs, signal);
    }
    await this.#record.write({ ...note, turn: name });
    const sent = send();
    begun(sent);
    const ended = new AbortController();
    const end = async (isTaken: boolean): Promise<void> => {
      if (!isTaken && (deaths > 0 || this.#lingeredMs < LINGERING_MAX_MS)) {
        if (deaths === 0) this.#lingeredMs += LINGERING_PART * turnMs;
        await sleepUnlessAborted(this.#env, LINGERING_PART * turnMs, signal);
      }
      ended.abort();
    };
    sent.then(end, () => ended.abort());
    await sleepUnlessAborted(this.#env, turnMs, ended.signal, signal);
    // One that is still under way stays named until another comes.
    if (ended.signal.aborted && !signal.aborted) await this.#record.write(note);
  }

  #endIfQuiet(): void {
    if (this.#admitted === 0 && !this.#hasTurn && !this.#over.signal.aborted) this.#quiet = this.#endIn(QUIET_MS);
  }

  #endIn(ms: number): Disposable {
    const { timers, clock } = this.#env;
    return timers.at(Instant.add(clock.monotonic(), ms), () => void this.end());
  }
}
