/** The pages for people on a node's HTTP port, with what they ask for. Programs find here what they always did. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { ClientEnv } from '@quorate/cluster/client';
import { type Audit, type AuditEntry, type Core, CoreError } from '@quorate/cluster/core';
import type { Log } from '@quorate/env';
import { queryOf } from '../target.ts';
import { LiveCalls } from './calls.ts';
import { ClusterView } from './cluster-view.ts';
import { Copies, type ToFile } from './copies.ts';
import { DataView, type LiveData } from './data-view.ts';
import { bodyOf } from './json-body.ts';
import { keysPage } from './keys-page.ts';
import { leasesPage } from './leases-page.ts';
import { locksPage } from './locks-page.ts';
import { LoginNeeded, Logins } from './logins.ts';
import { changeMembers } from './member-changes.ts';
import { MemberConnections } from './members.ts';
import { WhoMayWrite } from './who-may-write.ts';

/** A file of the site, with the headers that it wants. */
export interface SiteFile {
  readonly body: Uint8Array;
  readonly headers: Readonly<Record<string, string>>;
}

export interface LiveOptions {
  /** By which the other members are asked how they are. */
  readonly env: ClientEnv;
  /** Undefined for a name that the site has not. Rejects when there is no site. */
  readonly file: (name: string) => Promise<SiteFile | undefined>;
  /** Of nodes that share data. Asked when somebody looks: it may begin later than the pages. */
  readonly data?: () => LiveData | undefined;
  /** Makes the file of a copy of the state's stream. Default: the stream as it is. */
  readonly copyToFile?: ToFile;
}

interface PortOptions {
  readonly log: Log;
  readonly allowedSites?: readonly string[] | undefined;
  readonly audit?: Audit | undefined;
  readonly hasSecurePeers?: boolean | undefined;
}

type Respond = (request: IncomingMessage, response: ServerResponse) => Promise<void>;

const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const SITE = '/lab/';
/** As seen from `/` and from `/lab`, wherever a proxy may have put them. */
const ENTRY = 'lab/live.html';

export class LivePages implements AsyncDisposable {
  readonly #logins: Logins;
  readonly #file: LiveOptions['file'];
  readonly #members: MemberConnections;
  readonly #calls: LiveCalls;
  readonly #writers: WhoMayWrite;
  readonly #copies: Copies;
  readonly #audit: Audit | undefined;
  #dataView: DataView | undefined;
  readonly #reads: ReadonlyMap<string, Respond>;
  readonly #posts: ReadonlyMap<string, { readonly isRead: boolean; readonly respond: Respond }>;

  constructor(
    core: Core,
    { env, file, data = () => undefined, copyToFile = (chunks) => chunks }: LiveOptions,
    port: PortOptions,
  ) {
    this.#audit = port.audit;
    this.#logins = new Logins(core, port.audit);
    const coreFor = (request: IncomingMessage): Promise<Core> => this.#logins.coreFor(request);
    this.#file = file;
    this.#members = new MemberConnections(env, core.status.clusterId);
    this.#calls = new LiveCalls(core, port);
    this.#writers = new WhoMayWrite(port.allowedSites);
    this.#copies = new Copies(core, copyToFile);
    const view = new ClusterView(
      core,
      (member) => this.#members.status(member),
      () => performance.now(),
    );
    this.#reads = new Map([
      [
        '/cluster',
        json(async (request) => {
          const readOnly = this.#writers.refusal(request, this.#logins.areNeeded) ?? null;
          const hasSecurePeers = port.hasSecurePeers === true;
          return { readOnly, hasSecurePeers, copy: this.#copies.last, ...(await view.read()) };
        }),
      ],
      [
        '/keys',
        json(async (request) => keysPage(await coreFor(request), Object.fromEntries(queryOf(request.url ?? '')))),
      ],
      ['/data', json((request) => this.#readData(request, data))],
      ['/leases', json(async (request) => leasesPage(await coreFor(request)))],
      ['/locks', json(async (request) => locksPage(await coreFor(request)))],
      ['/copy', (request, response) => this.#copy(request, response)],
    ]);
    this.#posts = new Map([
      // A key may be longer than an address can be.
      [
        '/keys',
        { isRead: true, respond: json(async (request) => keysPage(await coreFor(request), await bodyOf(request))) },
      ],
      ['/members', { isRead: false, respond: json((request) => this.#changeMembers(request)) }],
    ]);
  }

  /** False for what is not here. */
  answer(path: string, request: IncomingMessage, response: ServerResponse): boolean {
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
      refuse(request, response, 405, `${path} takes POST, not ${request.method}`);
      return true;
    }
    if (request.method !== 'GET' && request.method !== 'HEAD') return false;
    const read = this.#reads.get(path);
    if (read !== undefined) void read(request, response);
    else if (path.startsWith(SITE)) void this.#page(path.slice(SITE.length) || 'index.html', request, response);
    else if (path === SITE.slice(0, -1) || (path === '/' && isPerson(request)))
      response.writeHead(302, { location: ENTRY }).end();
    else return false;
    return true;
  }

  async #call(path: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      if (this.#logins.areNeeded) await this.#logins.introduce(request);
      this.#calls.answer(path, request, response);
    } catch (error) {
      refuseFor(request, response, error as Error);
    }
  }

  async #readData(request: IncomingMessage, data: () => LiveData | undefined): Promise<unknown> {
    const found = data();
    if (found === undefined) throw new TypeError('this node shares no data without a leader: it has no dataPort');
    this.#dataView ??= new DataView(found, () => performance.now());
    const { users } = await this.#logins.coreFor(request);
    const mayReadKeys = users?.enabled !== true || users.objectionToReading(ALL_KEYS) === undefined;
    return this.#dataView.read(mayReadKeys && users?.isBehind !== true && users?.isUnknown !== true);
  }

  async #copy(request: IncomingMessage, response: ServerResponse): Promise<void> {
    // A picture in somebody else's page could ask for it, too.
    if (request.headers['sec-fetch-site'] === 'cross-site')
      return refuse(request, response, 403, 'open the page of this node, and save a copy there');
    if (request.method === 'HEAD') return void response.writeHead(200).end();
    if (this.#copies.isBusy) return refuse(request, response, 429, 'another copy is being made: wait for its end');
    let core: Core;
    try {
      const entered = await this.#logins.enter(request);
      core = entered.core;
      this.#tell(request, entered.user, { command: 'snapshot' });
    } catch (error) {
      return refuseFor(request, response, error as Error);
    }
    await this.#copies.send(response, core);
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
      this.#tell(request, user, what);
      return answer;
    } catch (error) {
      this.#tell(request, user, { ...what, error: (error as Error).message });
      throw error;
    }
  }

  #tell({ socket }: IncomingMessage, user: string | undefined, what: Omit<AuditEntry, 'protocol' | 'address'>): void {
    this.#audit?.({ protocol: 'page', address: socket.remoteAddress ?? '', user, ...what });
  }

  async #page(name: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      const file = await this.#file(name);
      if (file === undefined) send(request, response, 404, TEXT_TYPE, 'There is no such page here.\n');
      else send(request, response, 200, file.headers, file.body);
    } catch (error) {
      send(request, response, 404, TEXT_TYPE, `This node has no pages: ${(error as Error).message}\n`);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#members[Symbol.asyncDispose]();
  }
}

const isPerson = ({ headers }: IncomingMessage): boolean => headers.accept?.includes('text/html') === true;

const ASK_FOR_NAME = 'Basic realm="Quorate", charset="UTF-8"';
const JSON_TYPE = { 'content-type': 'application/json', 'cache-control': 'no-store' };
const TEXT_TYPE = { 'content-type': 'text/plain; charset=utf-8' };

function refuse(request: IncomingMessage, response: ServerResponse, status: number, message: string): void {
  send(request, response, status, JSON_TYPE, `${JSON.stringify({ message })}\n`);
}

function refuseFor(request: IncomingMessage, response: ServerResponse, error: Error): void {
  if (error instanceof LoginNeeded) {
    response.setHeader('www-authenticate', ASK_FOR_NAME);
    return refuse(request, response, 401, error.message);
  }
  // The page takes a status below 500 to say that nothing was done.
  const isAsked =
    error instanceof TypeError || (error instanceof CoreError && !error.retryable && error.outcome !== 'unknown');
  refuse(request, response, isAsked ? 400 : 503, error.message);
}

/** Answers with what `work` resolves with, or with its reasons. */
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
