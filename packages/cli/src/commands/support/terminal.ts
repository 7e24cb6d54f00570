/** Colours and progress indicators, which are shown on a terminal but not in a pipe. */

/** Minimum interval between progress updates. */
const SHOW_EVERY_MS = 100;
const CLEAR_LINE = '\r\u001b[K';

interface Output {
  readonly isTTY?: boolean;
  write(text: string): unknown;
}

/** Whether to use colours: see https://no-color.org. */
export function isColoured(stream: Pick<Output, 'isTTY'>, environment: NodeJS.ProcessEnv = process.env): boolean {
  return stream.isTTY === true && !environment['NO_COLOR'];
}

/** A progress line on standard error that is updated in place and cleared on disposal. */
export class Progress implements Disposable {
  readonly #stream: Output;
  readonly #now: () => number;
  #shownAt = Number.NEGATIVE_INFINITY;

  constructor(stream: Output = process.stderr, now: () => number = () => performance.now()) {
    this.#stream = stream;
    this.#now = now;
  }

  /** Updates the line. `line` is called only if its result will be displayed. */
  show(line: () => string): void {
    if (this.#stream.isTTY !== true) return;
    const now = this.#now();
    if (now - this.#shownAt < SHOW_EVERY_MS) return;
    this.#shownAt = now;
    this.#stream.write(`${CLEAR_LINE}${line()}`);
  }

  [Symbol.dispose](): void {
    if (this.#shownAt !== Number.NEGATIVE_INFINITY) this.#stream.write(CLEAR_LINE);
  }
}

/** Passes chunks through while showing the number of bytes so far, out of `total` if that is known. */
export async function* withProgress(
  what: string,
  chunks: AsyncIterable<Uint8Array>,
  format: (bytes: number) => string,
  total?: number,
): AsyncGenerator<Uint8Array> {
  using progress = new Progress();
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    progress.show(() => `${what}: ${format(bytes)}${total === undefined ? '' : ` of ${format(total)}`}`);
    yield chunk;
  }
}

/** Shows the elapsed time while `work` runs, for work that cannot report its progress. */
export async function withSeconds<T>(what: string, work: () => Promise<T>): Promise<T> {
  using progress = new Progress();
  const began = performance.now();
  const timer = setInterval(() => {
    progress.show(() => `${what}: ${Math.round((performance.now() - began) / 1000)} s`);
  }, 1000);
  try {
    return await work();
  } finally {
    clearInterval(timer);
  }
}

/**
 * Makes Ctrl-C exit immediately and print `next`, which tells the user how to continue. Use it for disk work that is
 * safe to interrupt.
 */
export function explainedInterrupt(next: string): Disposable {
  const end = (): void => {
    process.stderr.write(`\nquorate: interrupted: ${next}\n`);
    process.exit(130);
  };
  process.once('SIGINT', end);
  return { [Symbol.dispose]: () => process.off('SIGINT', end) };
}
