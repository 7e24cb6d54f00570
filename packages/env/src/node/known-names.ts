/** What names have stood for. Each datagram to a name needs its address, and processes must not take each other for dead because a name server is away. */
import { type Family, patientLookup, type Resolved, resolveName, sharedLookup } from './names.ts';
import { native } from './native-timers.ts';

/** For an answer, when there has been one before. */
const PATIENCE_MS = 100;
const NAMES_MAX = 10_000;

export class KnownNames {
  readonly #families: readonly [Family, ...Family[]];
  /** The last that was answered is the last here. */
  readonly #known = new Map<string, readonly [address: string, family: number]>();
  /** Each gives the last address to one who waits for an answer. */
  readonly #waiting = new Set<() => void>();

  constructor(families: readonly [Family, ...Family[]]) {
    this.#families = families;
  }

  /** As `resolveName`, but with the last address of the name when the answer is an error, or late. */
  resolve(host: string, done: Resolved): void {
    const last = this.#known.get(host);
    let isDone = false;
    const once: Resolved = (...answer) => {
      native.clearTimeout(timer);
      this.#waiting.delete(giveLast);
      if (!isDone) done(...answer);
      isDone = true;
    };
    const giveLast = (): void => once(null, ...last!);
    const timer = last && native.setTimeout(giveLast, PATIENCE_MS).unref();
    if (last !== undefined) this.#waiting.add(giveLast);
    const answered: Resolved = (error, address, family) => {
      if (error === null) this.#note(host, address, family);
      if (error !== null && last !== undefined) giveLast();
      else once(error, address, family);
    };
    resolveName(host, this.#families, answered, last === undefined ? sharedLookup : patientLookup);
  }

  /** No answer is waited for any more where there has been one before. */
  hurry(): void {
    for (const giveLast of this.#waiting) giveLast();
  }

  #note(host: string, address: string, family: number): void {
    this.#known.delete(host);
    this.#known.set(host, [address, family]);
    if (this.#known.size > NAMES_MAX) this.#known.delete(this.#known.keys().next().value!);
  }
}
