import type { Client } from '@quorate/cluster/client';
import { clusterReader } from './cluster/api/cluster-reader.ts';
import { clusterSearches, type SearchedCore } from './cluster/search.ts';
import type { ClusterStatus } from './cluster/status.ts';
import { abridged, fullText } from './excerpts.ts';
import { viewOrInvalidFilters, withFixedTimes } from './invalid-filters.ts';
import { HttpError, notFound, required, type Section, type SectionAction, type Shared } from './section.ts';
import { allSections } from './sections/all.ts';
import { featureChecks, membersCheck } from './sections/overview/checks.ts';
import { overviewSection } from './sections/overview/section.ts';
import { searchSection } from './sections/search.ts';
import type { Params, Preview, Session, View } from './views.ts';

/** Bounds the load that the dashboard puts on a pool that it shares with the application. */
const VIEWS_IN_FLIGHT_MAX = 8;
/** Some requests to a backend have no timeout of their own. */
const VIEW_TIMEOUT_MS = 35_000;

interface Cluster {
  readonly kind: NonNullable<Session['cluster']>;
  /** On a node, the core with the user's permissions. */
  readonly core?: SearchedCore;
  read(waitMs?: number): Promise<ClusterStatus>;
}

function clusterOf({ backend }: Shared): Cluster | undefined {
  const { clusterClient: client } = backend as { readonly clusterClient?: Client };
  return client?.to === undefined ? undefined : { kind: 'client', read: clusterReader(client) };
}

/** The operations behind the page, without HTTP. */
export class DashboardApi {
  readonly #shared: Shared;
  readonly #title: string;
  readonly #cluster: Cluster | undefined;
  readonly #sections: readonly Section[];
  /** Browsers that show the same view share one read. */
  readonly #inFlight = new Map<string, Promise<View>>();
  /** Part of the key of a read, so that nobody joins one that began before their action. */
  #actionsDone = 0;

  constructor(shared: Shared, title: string = 'Quorate dashboard', cluster: Cluster | undefined = clusterOf(shared)) {
    this.#shared = shared;
    this.#title = title;
    this.#cluster = cluster;
    const features = allSections().filter((section) => section.isSupported?.(shared) ?? true);
    const checks = featureChecks(shared);
    const overview = overviewSection(cluster ? [...checks, membersCheck(cluster.read)] : checks);
    const searched = cluster ? [...features, ...clusterSearches(cluster.read, cluster.core)] : features;
    this.#sections = [overview, ...features, searchSection(searched)];
  }

  session(isReadOnly: boolean): Session {
    const sections = this.#sections.map(({ id, title }) => ({ id, title }));
    return {
      title: this.#title,
      backend: this.#shared.backend.name,
      isReadOnly,
      cluster: this.#cluster?.kind,
      sections,
    };
  }

  async cluster(): Promise<ClusterStatus> {
    if (this.#cluster === undefined) throw notFound('The backend is not a Quorate cluster.');
    return this.#cluster.read();
  }

  async view(params: Params): Promise<View> {
    return abridged(await this.#read(params));
  }

  /** Returns the whole text of a value that `view()` has shortened. */
  async value(params: Params): Promise<string> {
    const { digest: _, ...ofView } = params;
    return fullText(await this.#read(ofView), required(params, 'digest'));
  }

  async preview(params: Params): Promise<Preview> {
    const { preview } = this.#action(params);
    if (preview === undefined) throw notFound(`There is no preview of the action ${params['action']}.`);
    return inTime(preview(this.#shared, params));
  }

  async #read(params: Params): Promise<View> {
    const key = JSON.stringify([this.#actionsDone, params]);
    let view = this.#inFlight.get(key);
    if (view === undefined) {
      if (this.#inFlight.size >= VIEWS_IN_FLIGHT_MAX)
        throw new HttpError(503, 'The dashboard is still waiting for earlier requests to the database.');
      const read = inTime(viewOrInvalidFilters(this.#section(params), this.#shared, withFixedTimes(params)));
      view = read.finally(() => this.#inFlight.delete(key));
      this.#inFlight.set(key, view);
    }
    return view;
  }

  async act(params: Params): Promise<string> {
    return this.#action(params)
      .run(this.#shared, params)
      .finally(() => this.#actionsDone++);
  }

  #action(params: Params): SectionAction {
    const { actions = {} } = this.#section(params);
    const name = required(params, 'action');
    if (!Object.hasOwn(actions, name)) throw notFound(`There is no action ${name}.`);
    return actions[name]!;
  }

  #section(params: Params): Section {
    const id = required(params, 'section');
    const section = this.#sections.find((each) => each.id === id);
    if (section === undefined) throw notFound(`There is no section ${id} on ${this.#shared.backend.name}.`);
    return section;
  }
}

function inTime<T>(view: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const expire = (): void => reject(new Error(`the database did not respond within ${VIEW_TIMEOUT_MS / 1000} s`));
    const timer = setTimeout(expire, VIEW_TIMEOUT_MS).unref();
    view.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
