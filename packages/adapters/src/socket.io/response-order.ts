/**
 * Restores the send order of broadcasts and responses, which arrive on two separate channels.
 *
 * Each server numbers its messages. Once a response arrives, everything received in the same event loop iteration is
 * buffered and sorted by that number. Nothing is held longer, because a missing message may have been lost.
 */
export interface Sequenced {
  readonly uid: string;
  /** Number of messages that the sender has published, including this one. */
  readonly sent: number;
}

/** Captured at load time. Under fake timers the callback might never run, which would block all later messages. */
const { setImmediate } = globalThis;

type Act = () => void;
type Buffered = Sequenced & { readonly act: Act };

export class ResponseOrder {
  #answers: Buffered[] = [];
  #messages: Buffered[] = [];
  #isGathering = false;

  answer({ uid, sent }: Sequenced, act: Act): void {
    this.#answers.push({ uid, sent, act });
    this.gather();
  }

  /** Starts buffering, because responses may still arrive in this event loop iteration. */
  gather(): void {
    if (!this.#isGathering) setImmediate(() => this.#release());
    this.#isGathering = true;
  }

  /** Delivers or buffers a broadcast. */
  message({ uid, sent }: Sequenced, act: Act): void {
    if (this.#isGathering) this.#messages.push({ uid, sent, act });
    else act();
  }

  /**
   * Delivers each buffered item in its own task. Code that awaits a response then resumes before the next message, and
   * an exception does not block other items.
   */
  #release(): void {
    this.#isGathering = this.#answers.length + this.#messages.length > 0;
    if (!this.#isGathering) return;
    /** Responses by server, in reverse order of arrival. */
    const answers = new Map<string, Buffered[]>(this.#answers.map(({ uid }) => [uid, []]));
    for (const answer of this.#answers.reverse()) answers.get(answer.uid)!.push(answer);
    for (const { uid, sent, act } of this.#messages) {
      const own = answers.get(uid) ?? [];
      while (own.length > 0 && own.at(-1)!.sent < sent) setImmediate(own.pop()!.act);
      setImmediate(act);
    }
    for (const own of answers.values()) for (const { act } of own.reverse()) setImmediate(act);
    this.#answers = [];
    this.#messages = [];
    setImmediate(() => this.#release());
  }
}
