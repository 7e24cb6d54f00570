/** The argument of the callback of a step, a transaction or a compensation. */

/** Provides the fields that cost more than a trivial step, and that most steps never read. */
interface Source {
  readonly key: string;
  readonly signal: AbortSignal;
}

export class StepView {
  // The getters are own properties, so that a spread copies them. All views share the same functions, because an object
  // literal with getters gets a hash table of its own.
  static readonly #KEY: PropertyDescriptor = {
    enumerable: true,
    configurable: true,
    get(this: StepView) {
      return this.#source.key;
    },
  };
  static readonly #SIGNAL: PropertyDescriptor = {
    ...StepView.#KEY,
    get(this: StepView) {
      return this.#source.signal;
    },
  };

  readonly attempt: number;
  readonly emit: ((value: unknown) => void) | undefined;
  readonly #source: Source;

  constructor(source: Source, attempt: number, emit: StepView['emit']) {
    this.#source = source;
    this.attempt = attempt;
    this.emit = emit;
    Object.defineProperty(this, 'key', StepView.#KEY);
    Object.defineProperty(this, 'signal', StepView.#SIGNAL);
  }
}
