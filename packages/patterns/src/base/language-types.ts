/**
 * Globals that these packages' types refer to but that a user's compiler settings may lack. `AbortSignal` comes from
 * the DOM or Node.js types, and `Disposable` from newer `lib` versions. These declarations merge with the real ones
 * where they exist, and stand in for them otherwise.
 */
declare global {
  interface AbortSignal {}
  interface SymbolConstructor {
    readonly dispose: unique symbol;
    readonly asyncDispose: unique symbol;
  }
  interface Disposable {
    [Symbol.dispose](): void;
  }
  interface AsyncDisposable {
    [Symbol.asyncDispose](): PromiseLike<void>;
  }
}

export type {};
