/** A check that must succeed once before some requests are sent. After a failure, the next request repeats it. */
export class Precondition {
  isMet = false;
  readonly #check: () => Promise<void>;
  #checking: Promise<void> | undefined;

  constructor(check: () => Promise<void>) {
    this.#check = check;
  }

  /** Concurrent callers share one check. */
  check(): Promise<void> {
    this.#checking ??= this.#check().catch((error: unknown) => {
      this.#checking = undefined;
      throw error;
    });
    return this.#checking;
  }

  /** Returns `send`, preceded by the check. Calls keep their order. */
  before<P extends unknown[], T>(send: (...parameters: P) => Promise<T>): (...parameters: P) => Promise<T> {
    return (...parameters) => {
      if (this.isMet) return send(...parameters);
      return this.check().then(() => {
        this.isMet = true;
        return send(...parameters);
      });
    };
  }
}
