/** Keeps a layout in one record of the coordinator's backend, so that a move commits in one write. */
import { type Coordinator, EngineError, type Fence, type RecordStore } from '@quorate/engines';
import { withTimeouts } from '@quorate/engines/internal';
import { checkLabel, decodeLayout, encodeLayout, type Layout } from './layout.ts';

export const LAYOUTS = 'cells/';
const CONFLICTS_MAX = 20;

// biome-ignore lint/suspicious/noExplicitAny: cells use no transactions of the coordinator, so any backend fits
export type AnyCoordinator = Coordinator<any>;

export class LayoutStore {
  readonly name: string;
  /** The key of the record, and the name of the lock that a mover holds. */
  readonly key: string;
  readonly #records: RecordStore;

  constructor(shared: AnyCoordinator, name: string, timeoutMs?: number) {
    const { env, backend } = shared.context;
    this.name = checkLabel('name', name);
    this.key = LAYOUTS + name;
    this.#records = withTimeouts(env, backend.records, timeoutMs);
  }

  /** Returns the encoded layout, or undefined if the set has not been created. */
  async bytes(): Promise<Uint8Array | undefined> {
    return (await this.#records.get(this.key))?.value;
  }

  async load(): Promise<Layout> {
    const bytes = await this.bytes().catch((error: unknown) => {
      // Before `init()`, a new database also lacks the coordinator's own tables.
      if (error instanceof EngineError && error.code === 'not-prepared' && error.reason !== 'schema-outdated')
        return undefined;
      throw error;
    });
    return decodeLayout(bytes ?? this.missing());
  }

  /** Returns false if the set exists already. */
  async create(layout: Layout): Promise<boolean> {
    return (await this.#records.put(this.key, encodeLayout(layout), 0n)).stored;
  }

  /** Applies `change` atomically. It is called again if another process has written in the meantime. */
  async update(change: (layout: Layout) => Layout, under?: Fence): Promise<Layout> {
    for (let attempt = 1; attempt <= CONFLICTS_MAX; attempt++) {
      const { value, revision } = (await this.#records.get(this.key, under)) ?? this.missing();
      const layout = change(decodeLayout(value));
      if ((await this.#records.put(this.key, encodeLayout(layout), revision, under)).stored) return layout;
    }
    throw new EngineError('unavailable', 'other processes keep changing the cell table', { outcome: 'not-applied' });
  }

  missing(): never {
    const message = `there is no cell table named ${this.name}: create it with \`quorate cells init\` or init()`;
    throw new EngineError('not-prepared', message);
  }
}
