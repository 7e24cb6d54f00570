import type { Client } from '@quorate/cluster/client';
import { type Coordinator, EngineError } from '@quorate/engines';
import { attach, Startup } from '@quorate/engines/internal';
import { type QuorateOptions, quorate } from '@quorate/engines/quorate';
import { loginFrom } from '../client/login.ts';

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

type Options = Omit<NodeSharedOptions, 'signal'>;

interface Opened {
  readonly client: Client;
  readonly shared: Coordinator;
  readonly options: Options;
}

/** A later call may state what the first has left to these defaults. */
const DEFAULTS: Options = {
  prefix: 'quorate',
  queueBacklogMax: 100_000,
  handleSignals: true,
  hotReload: false,
  stats: true,
  unencoded: false,
};

function sharedOf(opened: Opened, options: Options): Coordinator {
  for (const [name, value] of Object.entries(options) as [keyof Options, unknown][])
    if (value !== undefined && value !== (opened.options[name] ?? DEFAULTS[name]))
      throw new EngineError(
        'invalid-argument',
        `node.shared() was first called without this ${name}: pass the same value to both calls, omit it here, or create another coordinator with quorate(await node.client(), options)`,
      );
  return opened.shared;
}

function open(client: Client, options: Options): Opened {
  const { user: _user, password: _password, ...backendOptions } = options;
  const shared = quorate(client, backendOptions);
  attach(shared, 'node.shared()').state(Startup).waitsForBackend = true;
  return { client, shared, options: options.user === undefined ? { ...options, ...loginFrom(process.env) } : options };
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
  async get({ signal, ...options }: NodeSharedOptions = {}): Promise<Coordinator> {
    if (this.#opened !== undefined) return sharedOf(this.#opened, options);
    const { user, password } = options;
    const client = await this.#connect({ signal, ...(user !== undefined && { user, password }) });
    try {
      this.#opened ??= open(client, options);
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
