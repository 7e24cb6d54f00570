/**
 * For how much to ask at once. An engine grants all of a request or nothing, so this halves at a refusal and doubles while there is enough: what is left of a limit is found in
 * some log₂ of it requests, and a rate that is faster than the way to the engine is still used up.
 */
export class Portions {
  readonly #most: number;
  #size: number;
  #wasRefused = false;
  #isShort = false;
  /** When the callers up to `number` had come, there was no more than has been granted since, and `rest`. */
  #bound: { readonly number: number; rest: number } | undefined;
  #overrun = 0;

  /** `most`: that can be had at once. */
  constructor(most: number) {
    this.#most = most;
    this.#size = most;
  }

  get size(): number {
    return this.#size;
  }

  /** Something has been refused. */
  get isShort(): boolean {
    return this.#isShort;
  }

  /**
   * The last caller of whom it is known that others have got all that was there for him. Where more comes in between two requests than one takes, the engine refuses nobody,
   * and who does not wait would wait for all before him.
   */
  get overrun(): number {
    return this.#overrun;
  }

  /** `number`: of the last caller who had come when the request left. */
  granted(amount: number, number: number): void {
    if (!this.#wasRefused) this.#size = Math.min(Math.max(this.#size, 2 * amount), this.#most);
    this.#wasRefused = false;
    this.#bound ??= { number, rest: this.#most };
    this.#bound.rest -= amount;
    if (this.#bound.rest >= 0) return;
    this.#overrun = this.#bound.number;
    this.#bound = undefined;
  }

  refused(amount: number, number: number): void {
    this.#size = amount / 2;
    this.#wasRefused = true;
    this.#isShort = true;
    if (amount <= (this.#bound?.rest ?? amount)) this.#bound = { number, rest: amount };
  }
}
