import type { Client } from '@quorate/cluster/client';
import { type Coordinator, EngineError } from '@quorate/engines';
import { type QuorateOptions, quorate } from '@quorate/engines/quorate';

interface ClientOptions {
  /** Aborts this call's wait for a quorum. */
  readonly signal?: AbortSignal | undefined;
  /** User name, if authentication is enabled. Default: `QUORATE_USER`. */
  readonly user?: string | undefined;
  /** The password of `user`. */
  readonly password?: string | undefined;
}

/** Options of `node.shared()`: those of `node.client()` and of the Quorate backend. */
export interface NodeSharedOptions extends ClientOptions, QuorateOptions {}

interface Opened {
  readonly client: Client;
  readonly shared: Coordinator;
  readonly options: QuorateOptions;
}

/** Later options are ignored. Ignoring one of these would store plain text, or run work without its tenant. */
const BINDING_OPTIONS = ['codec', 'context', 'around', 'onFailed'] as const;

function sharedOf(opened: Opened, options: QuorateOptions): Coordinator {
  const name = BINDING_OPTIONS.find((each) => options[each] !== undefined && options[each] !== opened.options[each]);
  if (name === undefined) return opened.shared;
  throw new EngineError(
    'invalid-argument',
    `node.shared() was first called without this ${name}: pass it to that call`,
  );
}

/** The one coordinator of an embedded node. It has its own client, so that bulk requests cannot delay renewals. */
export class NodeCoordinator {
  readonly #connect: (options: ClientOptions) => Promise<Client>;
  #opened: Opened | undefined;
  #isClosed = false;

  constructor(connect: (options: ClientOptions) => Promise<Client>) {
    this.#connect = connect;
  }

  /** Concurrent calls each wait with their own signal, and the first to connect wins. */
  async get({ signal, user, password, ...options }: NodeSharedOptions = {}): Promise<Coordinator> {
    if (this.#opened !== undefined) return sharedOf(this.#opened, options);
    const client = await this.#connect({ signal, ...(user !== undefined && { user, password }) });
    try {
      this.#opened ??= { client, shared: quorate(client, options), options };
      if (this.#isClosed) await this.close();
      return sharedOf(this.#opened, options);
    } finally {
      if (this.#opened?.client !== client) await client.close();
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#opened?.shared.close();
    await this.#opened?.client.close();
  }
}
