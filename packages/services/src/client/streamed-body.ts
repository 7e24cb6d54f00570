/** Passes a caller's request body to `fetch`, and observes whether the caller breaks it off or lets it stall. */
export class StreamedBody implements AsyncIterable<unknown> {
  hasFailed = false;
  /** When the latest part arrived. */
  progressAt: number = performance.now();
  readonly #source: AsyncIterable<unknown>;
  #askedAt: number | undefined;

  constructor(source: AsyncIterable<unknown>) {
    this.#source = source;
  }

  /** The time for which the request has been waiting for the next part. */
  get stalledMs(): number {
    return this.#askedAt === undefined ? 0 : performance.now() - this.#askedAt;
  }

  [Symbol.asyncIterator](): AsyncIterator<unknown> {
    const parts = this.#source[Symbol.asyncIterator]();
    return {
      next: async () => {
        this.#askedAt = performance.now();
        try {
          return await parts.next();
        } catch (error) {
          this.hasFailed = true;
          throw error;
        } finally {
          this.#askedAt = undefined;
          this.progressAt = performance.now();
        }
      },
      return: async () => (await parts.return?.()) ?? { done: true, value: undefined },
    };
  }
}
