import type { Context } from '../../runtime/context.ts';

/** Names beyond this number are not checked. An application may have a cache for each tenant. */
const NAMES_MAX = 1000;

/**
 * Notices two different caches with one name, which would serve each other's values. Loaders are compared by their
 * source text, because a cache that is created per request gets a new closure each time.
 */
export class LoaderSources {
  readonly #context: Context<unknown>;
  readonly #sources = new Map<string, string>();

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  check(name: string, load: object): void {
    const [source, first] = [String(load), this.#sources.get(name)];
    if (first === undefined) {
      if (this.#sources.size < NAMES_MAX) this.#sources.set(name, source);
    } else if (first !== source) {
      const message = `cache ${name} is declared twice with different loaders, so each serves the other's values: give them different names`;
      this.#context.warnings.once('QUORATE_CACHE', message, { key: `duplicate cache/${name}` });
    }
  }
}
