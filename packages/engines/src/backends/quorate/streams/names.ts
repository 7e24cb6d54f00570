/** The list of streams. A name is written and deleted in the same request as the stream's own keys. */
import { STREAM_PAGE_MAX } from '../../../ports/stream-store.ts';
import { isOutage } from '../../../runtime/errors/classify.ts';
import type { Operation, QuorateClient } from '../client.ts';
import { Directory, type Page } from '../queues/directory.ts';
import { LAYOUT } from './layout.ts';

const NAMES = 'names/';
/** Exists once the streams of an earlier release, which had no list, are in it. */
const COMPLETE = 'names';

export class StreamNames {
  readonly #root: Directory;
  #isComplete = false;

  constructor(client: QuorateClient, prefix: string) {
    this.#root = new Directory(client, `${prefix}/stream/`);
  }

  add(stream: string): Operation {
    return this.#root.put(NAMES + stream, '');
  }

  delete(stream: string): Operation {
    return this.#root.delete(NAMES + stream);
  }

  async list(): Promise<string[]> {
    const names = new Set(await this.complete());
    for (let from: string | undefined = ''; from !== undefined;) {
      const { entries }: Page = await this.#root.scan(NAMES, { limit: STREAM_PAGE_MAX, from });
      const page = entries.map(({ key }) => key.slice(NAMES.length));
      for (const name of page) names.add(name);
      from = page.length === STREAM_PAGE_MAX ? page.at(-1) : undefined;
    }
    return [...names];
  }

  /** Adds the streams of an earlier release. Returns those that it could not add, because the user may only read. */
  async complete(): Promise<string[]> {
    const root = this.#root;
    this.#isComplete ||= (await root.get(COMPLETE)) !== undefined;
    if (this.#isComplete) return [];
    const unlisted: string[] = [];
    const orElse = (error: unknown): unknown => isOutage(error) && Promise.reject(error);
    // Each step jumps to the next name.
    for (let from = ''; ;) {
      const [first] = (await root.scan(`${LAYOUT}/`, { limit: 1, from })).entries;
      if (first === undefined) break;
      const encoded = first.key.split('/')[1]!;
      const name = decodeURIComponent(encoded);
      const tail = `${LAYOUT}/${encoded}/tail`;
      const isRefused = (await root.commit([root.exists(tail)], [], [this.add(name)]).catch(orElse)) === false;
      if (isRefused && (await root.get(tail)) !== undefined) unlisted.push(name);
      // This digit follows the slash.
      from = `${encoded}0`;
    }
    if (unlisted.length === 0) await root.commit([], [], [root.put(COMPLETE, '')]).catch(orElse);
    return unlisted;
  }
}
