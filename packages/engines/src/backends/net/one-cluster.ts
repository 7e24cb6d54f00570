/** Checks that the endpoints of a backend belong to one cluster. Two clusters would each grant the same lock. */
import { settleAll } from '../../runtime/async/settled.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

/**
 * Asks an endpoint what identifies its cluster, such as its ID or its members. Endpoints belong together if they have
 * an item in common. Resolves to an empty list if the endpoint does not tell, and rejects if it does not respond.
 */
export type Identify = (endpoint: URL) => Promise<readonly string[]>;

export class OneCluster {
  readonly #service: string;
  readonly #endpoints: readonly URL[];
  readonly #identify: Identify;
  /** The latest response of each endpoint. */
  readonly #identities = new Map<URL, readonly string[]>();
  #refusal: EngineError | undefined;
  /** Why each endpoint could not be asked the last time. */
  #failures: readonly unknown[] = [];
  #asking: Promise<void> | undefined;

  constructor(service: string, endpoints: readonly URL[], identify: Identify) {
    this.#service = service;
    this.#endpoints = endpoints;
    this.#identify = identify;
  }

  /** Whether requests may be sent to the endpoint without a call of `failureOf`. */
  admits(endpoint: URL): boolean {
    return this.#endpoints.length === 1 || (this.#refusal === undefined && this.#identities.has(endpoint));
  }

  /**
   * Resolves to the reason why `endpoint` could not be asked, if there is one. Rejects if two endpoints belong to
   * different clusters.
   *
   * @param asksAgain Whether to ask every endpoint first. Otherwise the last responses decide.
   */
  async failureOf(endpoint: URL, asksAgain: boolean): Promise<unknown> {
    if (asksAgain)
      this.#asking ??= this.#askAll().finally(() => {
        this.#asking = undefined;
      });
    await this.#asking;
    if (this.#refusal !== undefined) throw this.#refusal;
    return this.#failures[this.#endpoints.indexOf(endpoint)];
  }

  async #askAll(): Promise<void> {
    const results = await settleAll(
      this.#endpoints.map(async (endpoint) => this.#identities.set(endpoint, await this.#identify(endpoint))),
    );
    const [first, ...others] = [...this.#identities].filter(([, identity]) => identity.length > 0);
    const foreign = others.find(([, identity]) => !identity.some((item) => first![1].includes(item)));
    this.#refusal =
      foreign &&
      new EngineError(
        'refused',
        `${this.#service}: the endpoints ${first![0].host} and ${foreign[0].host} belong to different clusters, which would each grant the same lock: list the members of one cluster`,
      );
    this.#failures = results.map((result) => (result.status === 'rejected' ? result.reason : undefined));
  }
}
