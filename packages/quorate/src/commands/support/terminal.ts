/** What a terminal gets and a pipe does not: colours, and how far long work is. */

/** How often a person can read another figure. */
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

/** One line that changes, on standard error, and is gone at the end. */
export class Progress implements Disposable {
  readonly #stream: Output;
  readonly #now: () => number;
  #shownAt = Number.NEGATIVE_INFINITY;

  constructor(stream: Output = process.stderr, now: () => number = () => performance.now()) {
    this.#stream = stream;
    this.#now = now;
  }

  /** `line` is only called when it will be seen. */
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

/** Passes chunks on, and shows how many bytes there were; `total` when that is known. */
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

/** For work that does not tell how far it is: shows that it goes on, and for how long. */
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

/** For work on a disk that may be stopped anywhere: Ctrl-C ends the process at once, and says how to go on. */
export function explainedInterrupt(next: string): Disposable {
  const end = (): void => {
    process.stderr.write(`\nquorate: interrupted: ${next}\n`);
    process.exit(130);
  };
  process.once('SIGINT', end);
  return { [Symbol.dispose]: () => process.off('SIGINT', end) };
}
