/**
 * Messages to all and answers come by two channels, whose loops take turns. So each server counts its messages, and an answer waits for those that were sent before it: only
 * until the end of this turn, since they may have been missed.
 */
export interface Counted {
  readonly uid: string;
  /** How many messages its server has sent, with this one. Absent from older builds. */
  readonly sent?: number;
}

export class AnswerOrder<Answer extends Counted> {
  readonly #take: (answer: Answer) => void;
  readonly #heard: Map<string, number> = new Map();
  readonly #waiting: Map<string, Answer[]> = new Map();

  constructor(take: (answer: Answer) => void) {
    this.#take = take;
  }

  answer(answer: Answer): void {
    const { uid, sent = 0 } = answer;
    const waiting = this.#waiting.get(uid);
    if (waiting !== undefined) return void waiting.push(answer);
    if (sent <= (this.#heard.get(uid) ?? 0)) return this.#take(answer);
    this.#waiting.set(uid, [answer]);
    setImmediate(() => this.#release(uid));
  }

  /** Before a message is acted on. */
  message({ uid, sent = 0 }: Counted): void {
    this.#heard.set(uid, sent);
    this.#release(uid, sent);
  }

  /** Before a server counts as gone. */
  forget(uid: string): void {
    this.#heard.delete(uid);
    this.#release(uid);
  }

  /** Each by itself: what a callback of the application throws holds up no other. */
  #release(uid: string, before: number = Number.POSITIVE_INFINITY): void {
    const waiting = this.#waiting.get(uid) ?? [];
    while (waiting.length > 0 && waiting[0]!.sent! < before) {
      try {
        this.#take(waiting.shift()!);
      } catch (error) {
        queueMicrotask(() => {
          throw error;
        });
      }
    }
    if (waiting.length === 0) this.#waiting.delete(uid);
  }
}
