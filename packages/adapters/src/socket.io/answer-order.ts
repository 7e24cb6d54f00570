/**
 * Messages to all and answers come by two channels, whose loops take turns. So each server counts its messages; and from an answer on, all that comes in that turn is
 * gathered, and put into the order in which it was sent. Nothing waits for longer: what is missing may have been missed.
 */
export interface Counted {
  readonly uid: string;
  /** How many messages its server has sent, with this one. Absent from older builds. */
  readonly sent?: number;
}

/** The real one: what a test gives to fake timers may never run, and nothing would be heard from then on. */
const { setImmediate } = globalThis;

type Act = () => void;
type Heard = Required<Counted> & { readonly act: Act };

export class AnswerOrder {
  #answers: Heard[] = [];
  #messages: Heard[] = [];
  #isGathering = false;

  answer({ uid, sent = 0 }: Counted, act: Act): void {
    this.#answers.push({ uid, sent, act });
    this.gather();
  }

  /** Answers may come later in this turn. */
  gather(): void {
    if (!this.#isGathering) setImmediate(() => this.#release());
    this.#isGathering = true;
  }

  /** Without a count it comes after all answers of that server. */
  message({ uid, sent = Number.POSITIVE_INFINITY }: Counted, act: Act): void {
    if (this.#isGathering) this.#messages.push({ uid, sent, act });
    else act();
  }

  /** Each by itself: who awaits an answer goes on before the next message, and what he throws holds up no other. */
  #release(): void {
    this.#isGathering = this.#answers.length + this.#messages.length > 0;
    if (!this.#isGathering) return;
    /** By server, the first last. */
    const answers = new Map<string, Heard[]>(this.#answers.map(({ uid }) => [uid, []]));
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
