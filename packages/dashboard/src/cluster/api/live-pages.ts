/** Serves the dashboard, the lab and the dashboard's API on a node's HTTP port. Other routes are left to the caller. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { Client, type ClientEnv } from '@quorate/cluster/client';
import { type Audit, type AuditEntry, type Core, CoreError } from '@quorate/cluster/core';
import { KvError } from '@quorate/cluster/kv';
import type { NodeRanges } from '@quorate/cluster/node';
import type { Log } from '@quorate/env';
import { LiveCalls, queryOf } from '@quorate/gateways/internal';
import { type BackupKind, Backups, type ToFile } from './backups.ts';
import { type ClusterStatus, ClusterView } from './cluster-view.ts';
import { DataView, type LiveData } from './data-view.ts';
import { deletedKeys } from './deleted-keys.ts';
import { bodyOf } from './json-body.ts';
import { keysPage } from './keys-page.ts';
import { leasesPage } from './leases-page.ts';
import { locksPage } from './locks-page.ts';
import { LoginNeeded, Logins } from './logins.ts';
import { changeMembers } from './member-changes.ts';
import { MemberConnections } from './members.ts';
import { rangesPage } from './ranges-page.ts';
import { servicesPage } from './services-page.ts';
import { WritePolicy } from './write-policy.ts';

/** A static file of the dashboard, with its response headers. */
export interface SiteFile {
  readonly body: Uint8Array;
  readonly headers: Readonly<Record<string, string>>;
}

/** What the port has established about a request for the dashboard's page. */
export interface DashboardVisit {
  /** The core with the user's permissions. */
  readonly core: Core;
  readonly user: string | undefined;
  /** Whether the port accepts changes from this client. The user's permissions apply as well. */
  readonly mayWrite: boolean;
  /** Reads the members' status, and waits at most `waitMs` for slow ones. */
  readCluster(waitMs?: number): Promise<ClusterStatus>;
  /** Adds an action to the audit log. */
  audit(entry: Pick<AuditEntry, 'command' | 'about' | 'error'>): void;
}

/** Serves the dashboard's page, and the views of the features that are stored in the cluster. */
export interface LiveDashboard extends AsyncDisposable {
  answer(request: IncomingMessage, response: ServerResponse, visit: DashboardVisit): void;
}

/** What the HTTP port needs to serve the dashboard. */
export interface LiveOptions {
  /** The environment for the connections that query the other members' status. */
  readonly env: ClientEnv;
  /** Reads a file of the site. Resolves to undefined if there is no such file, and rejects if the site is missing. */
  readonly file: (name: string) => Promise<SiteFile | undefined>;
  /** Creates the dashboard when it is first opened. Default: `file` supplies the page. */
  readonly dashboard?: () => Promise<LiveDashboard>;
  /**
   * Returns the node's replicated stores, if it has any. Called per request, because they may start after the HTTP
   * port.
   */
  readonly data?: () => LiveData | undefined;
  /** The node's part of the transactional key-value store, for the view of ranges. */
  readonly ranges?: Pick<NodeRanges, 'administration'> | undefined;
  /** Converts the snapshot stream to a backup file. Default: the stream is sent unchanged. */
  readonly copyToFile?: ToFile;
  /** The same for a backup of all stores. */
  readonly backupToFile?: ToFile;
}

interface PortOptions {
  readonly log: Log;
  readonly allowedSites?: readonly string[] | undefined;
  readonly audit?: Audit | undefined;
  readonly hasSecurePeers?: boolean | undefined;
  /** What a change needs while authentication is disabled. Default: none, which refuses changes. */
  readonly token?: string | undefined;
  /** The path of the file that has the token, for the message of a refusal. */
  readonly tokenFile?: string | undefined;
}

type Respond = (request: IncomingMessage, response: ServerResponse) => Promise<void>;

const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const SITE = '/lab/';
/** The redirect target for `/` and `/lab`. It is relative, so that it works behind a proxy with a path prefix. */
const ENTRY = 'lab/live.html';

const NOT_BUILT =
  'The lab has not been built yet. This page reloads until npm start or npm run build:pages has built it.\n';

export class LivePages implements AsyncDisposable {
  readonly #logins: Logins;
  readonly #file: LiveOptions['file'];
  readonly #members: MemberConnections;
  readonly #calls: LiveCalls;
  readonly #writers: WritePolicy;
  readonly #backups: Backups;
  readonly #audit: Audit | undefined;
  #dataView: DataView | undefined;
  #dashboard: Promise<LiveDashboard> | undefined;
  /** Undefined if the page is a static file. */
  readonly #visit: Respond | undefined;
  readonly #reads: ReadonlyMap<string, Respond>;
  readonly #posts: ReadonlyMap<string, { readonly isRead: boolean; readonly respond: Respond }>;

  constructor(
    core: Core,
    {
      env,
      file,
      dashboard,
      ranges,
      data = () => undefined,
      copyToFile = (chunks) => chunks,
      backupToFile = (chunks) => chunks,
    }: LiveOptions,
    port: PortOptions,
  ) {
    this.#audit = port.audit;
    this.#logins = new Logins(core, port.audit);
    const coreFor = (request: IncomingMessage): Promise<Core> => this.#logins.coreFor(request);
    this.#file = file;
    this.#members = new MemberConnections(
      (address) => new Client({ env, endpoints: [address], clusterId: core.status.clusterId, name: 'page' }),
    );
    this.#calls = new LiveCalls(core, port);
    this.#writers = new WritePolicy(port.allowedSites, port.token, port.tokenFile);
    this.#backups = new Backups(core, { snapshot: copyToFile, backup: backupToFile });
    const view = new ClusterView(
      core,
      (member) => this.#members.status(member),
      () => performance.now(),
      (member) => this.#members.health(member),
    );
    this.#visit =
      dashboard &&
      (async (request, response) => {
        // The page, its files and its list of sections hold no data, so that Members needs no login, like `/cluster`.
        const { api = 'session' } = Object.fromEntries(queryOf(request.url ?? ''));
        const anonymous = { core: core.users?.as(undefined) ?? core, user: undefined };
        const entered = api === 'session' ? anonymous : await this.#logins.enter(request);
        this.#dashboard ??= dashboard();
        (await this.#dashboard).answer(request, response, {
          ...entered,
          mayWrite: this.#writers.refusal(request, this.#logins.areNeeded) === undefined,
          readCluster: (waitMs) => view.read(waitMs),
          audit: (entry) => this.#record(request, entered.user, entry),
        });
      });
    this.#reads = new Map([
      [
        '/cluster',
        json(async (request) => {
          const readOnly = this.#writers.refusal(request, this.#logins.areNeeded) ?? null;
          const hasSecurePeers = port.hasSecurePeers === true;
          const processes = data()?.node.ask({ ask: 'members' }) ?? [];
          const dataAddress = processes.find(({ isSelf }) => isSelf)?.address;
          return { readOnly, hasSecurePeers, dataAddress, copy: this.#backups.last, ...(await view.read()) };
        }),
      ],
      [
        '/keys',
        json(async (request) => keysPage(await coreFor(request), Object.fromEntries(queryOf(request.url ?? '')))),
      ],
      ['/data', json((request) => this.#readData(request, data))],
      ['/ranges', json((request) => this.#readRanges(request, ranges))],
      [
        '/leases',
        json(async (request) => leasesPage(await coreFor(request), Object.fromEntries(queryOf(request.url ?? '')))),
      ],
      ['/locks', json(async (request) => locksPage(await coreFor(request)))],
      ['/services', json(async (request) => servicesPage(await coreFor(request)))],
      ['/copy', (request, response) => this.#copy(request, response, 'snapshot')],
      ['/backup', (request, response) => this.#copy(request, response, 'backup')],
    ]);
    this.#posts = new Map([
      // Also accept POST, because a key may be too long for a URL.
      [
        '/keys',
        { isRead: true, respond: json(async (request) => keysPage(await coreFor(request), await bodyOf(request))) },
      ],
      [
        '/deleted',
        { isRead: true, respond: json(async (request) => deletedKeys(await coreFor(request), await bodyOf(request))) },
      ],
      ['/members', { isRead: false, respond: json((request) => this.#changeMembers(request)) }],
    ]);
  }

  /** Handles a request if it is for one of the dashboard's routes. Returns false otherwise. */
  answer(path: string, request: IncomingMessage, response: ServerResponse): boolean {
    if (path === `/${ENTRY}` && this.#visit !== undefined) {
      this.#visit(request, response).catch((error: Error) => refuseFor(request, response, error));
      return true;
    }
    const post = this.#posts.get(path);
    const isCall = this.#calls.has(path);
    if (request.method === 'POST' && (isCall || post !== undefined)) {
      const isRead = isCall ? this.#calls.isRead(path) : post!.isRead;
      const refusal = isRead ? undefined : this.#writers.refusal(request, this.#logins.areNeeded);
      if (refusal !== undefined) refuse(request, response, 403, refusal);
      else if (isCall) void this.#call(path, request, response);
      else void post!.respond(request, response);
      return true;
    }
    if (isCall || (post !== undefined && !this.#reads.has(path))) {
      response.setHeader('allow', 'POST');
      refuse(request, response, 405, `${path} accepts POST, not ${request.method}`);
      return true;
    }
    if (request.method !== 'GET' && request.method !== 'HEAD') return false;
    const read = this.#reads.get(path);
    if (read !== undefined) void read(request, response);
    else if (path.startsWith(SITE)) void this.#page(path.slice(SITE.length) || 'index.html', request, response);
    else if (path === SITE.slice(0, -1) || (path === '/' && acceptsHtml(request)))
      response.writeHead(302, { location: entryFor(request) }).end();
    else return false;
    return true;
  }

  async #call(path: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      if (this.#logins.areNeeded) await this.#logins.attachToken(request);
      this.#calls.answer(path, request, response);
    } catch (error) {
      refuseFor(request, response, error as Error);
    }
  }

  async #readData(request: IncomingMessage, data: () => LiveData | undefined): Promise<unknown> {
    const found = data();
    if (found === undefined) throw new TypeError('this node hosts no replicated stores: set dataPort to enable them');
    this.#dataView ??= new DataView(found, () => performance.now());
    const { users } = await this.#logins.coreFor(request);
    const mayReadKeys = users?.enabled !== true || users.objectionToReading(ALL_KEYS) === undefined;
    return this.#dataView.read(mayReadKeys && users?.isBehind !== true && users?.isUnknown !== true);
  }

  async #readRanges(request: IncomingMessage, ranges: LiveOptions['ranges']): Promise<unknown> {
    if (ranges === undefined) throw new TypeError('this gateway was started without the option live.ranges');
    return rangesPage(ranges.administration(await this.#logins.principalOf(request)));
  }

  async #copy(request: IncomingMessage, response: ServerResponse, kind: BackupKind): Promise<void> {
    // Refuse cross-site requests, because another site could trigger a backup with an image tag.
    if (request.headers['sec-fetch-site'] === 'cross-site')
      return refuse(
        request,
        response,
        403,
        'cross-site request refused: download the backup from this node’s dashboard',
      );
    if (request.method === 'HEAD') return void response.writeHead(200).end();
    if (this.#backups.isBusy)
      return refuse(request, response, 429, 'another backup is in progress: retry when it has finished');
    let core: Core;
    try {
      const entered = await this.#logins.enter(request);
      core = entered.core;
      this.#record(request, entered.user, { command: kind });
    } catch (error) {
      return refuseFor(request, response, error as Error);
    }
    await this.#backups.send(
      response,
      core,
      kind,
      queryOf(request.url ?? '')
        .get('ticket')
        ?.slice(0, 32) ?? null,
    );
  }

  async #changeMembers(request: IncomingMessage): Promise<unknown> {
    const { core, user } = await this.#logins.enter(request);
    const { change, id, name, ...more } = await bodyOf(request);
    const what = {
      command: `${change === 'lead' ? 'move-leader' : `${change}-member`}`,
      about: `member ${name ?? id}`,
    };
    try {
      const answer = await changeMembers(core, { change, id, name, ...more });
      this.#record(request, user, what);
      return answer;
    } catch (error) {
      this.#record(request, user, { ...what, error: (error as Error).message });
      throw error;
    }
  }

  #record({ socket }: IncomingMessage, user: string | undefined, what: Omit<AuditEntry, 'protocol' | 'address'>): void {
    this.#audit?.({ protocol: 'page', address: socket.remoteAddress ?? '', user, ...what });
  }

  async #page(name: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      const file = await this.#file(name);
      if (file === undefined) send(request, response, 404, TEXT_TYPE, 'Page not found.\n');
      else send(request, response, 200, file.headers, file.body);
    } catch (error) {
      if (Object(error).code === 'not-built')
        return send(request, response, 503, { ...TEXT_TYPE, refresh: '2' }, NOT_BUILT);
      send(
        request,
        response,
        404,
        TEXT_TYPE,
        `The dashboard is not available on this node: ${(error as Error).message}\n`,
      );
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#members[Symbol.asyncDispose]();
    await (await this.#dashboard?.catch(() => undefined))?.[Symbol.asyncDispose]();
  }
}

/** Keeps the query, which may have the access token. */
function entryFor({ url = '' }: IncomingMessage): string {
  const query = queryOf(url);
  return query.size === 0 ? ENTRY : `${ENTRY}?${query}`;
}

const acceptsHtml = ({ headers }: IncomingMessage): boolean => headers.accept?.includes('text/html') === true;

const BASIC_CHALLENGE = 'Basic realm="Quorate", charset="UTF-8"';
const JSON_TYPE = { 'content-type': 'application/json', 'cache-control': 'no-store' };
const TEXT_TYPE = { 'content-type': 'text/plain; charset=utf-8' };

/** Sends an error as JSON. With the `code` and `outcome` of a `CoreError` or `KvError`, clients need not parse it. */
function refuse(
  request: IncomingMessage,
  response: ServerResponse,
  status: number,
  message: string,
  { code, outcome }: { readonly code?: string; readonly outcome?: string } = {},
): void {
  send(request, response, status, JSON_TYPE, `${JSON.stringify({ message, code, outcome })}\n`);
}

function refuseFor(request: IncomingMessage, response: ServerResponse, error: Error): void {
  if (error instanceof LoginNeeded) {
    response.setHeader('www-authenticate', BASIC_CHALLENGE);
    return refuse(request, response, 401, error.message);
  }
  const coded = error instanceof CoreError || error instanceof KvError ? error : undefined;
  const isClientError = error instanceof TypeError || (coded?.retryable === false && coded.outcome !== 'unknown');
  refuse(request, response, isClientError ? 400 : 503, error.message, coded);
}

/** Wraps `work` in a handler that sends its result, or its error message, as JSON. */
function json(work: (request: IncomingMessage) => Promise<unknown>): Respond {
  return async (request, response) => {
    try {
      send(request, response, 200, JSON_TYPE, `${JSON.stringify(await work(request))}\n`);
    } catch (error) {
      refuseFor(request, response, error as Error);
    }
  };
}

function send(
  { method }: IncomingMessage,
  response: ServerResponse,
  status: number,
  headers: Readonly<Record<string, string>>,
  body: string | Uint8Array,
): void {
  response.writeHead(status, { ...headers, 'content-length': Buffer.byteLength(body) });
  response.end(method === 'HEAD' ? undefined : body);
}
