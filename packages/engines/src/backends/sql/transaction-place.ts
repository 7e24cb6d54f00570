/**
 * The application's transaction may lead to another copy of Quorate's tables: on another server, in another database,
 * or in a tenant's schema. No worker of this coordinator reads that copy, so work that is written there is refused.
 */
import type { Backend } from '../../ports/backend.ts';
import { type EngineEnv, withTimeout } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

/** Where a connection's statements go. */
export interface Place {
  /** Tells running servers apart, also clones, and may change at a restart. Undefined on a replica. */
  readonly server: string | undefined;
  /** The database, if a connection cannot reach the others of its server. */
  readonly database?: string | undefined;
  /** What unqualified names refer to. A transaction can change it. Undefined if Quorate's names are qualified. */
  readonly namespace: string | undefined;
  /** The number of namespaces that have Quorate's tables, if the query has counted them. */
  readonly copies: number | undefined;
}

/** What the check needs from a backend. */
export interface PlaceQueries<Tx> {
  /** Whether Quorate's statements name their schema or database. */
  readonly isQualified: boolean;
  ofPool(): Promise<Place>;
  ofTransaction(tx: Tx): Promise<Place>;
  /** Whether the driver sends the next statement of `tx` without waiting for the previous response. */
  pipelines?(tx: Tx): boolean;
  /** Whether the driver's connection is known to belong to the coordinator's client. */
  owns(connection: object): boolean;
  /** `only` if the client has one connection and that is in use, and `all` if it has several and all are. */
  connectionsInUse(): 'only' | 'all' | undefined;
  /** Whether `tx` still has the namespace with which its connection was opened. */
  hasDefaultNamespace?(tx: Tx): Promise<boolean>;
  /** The message for a transaction in another namespace. */
  otherNamespace(found: string, expected: string): string;
}

/** While only one namespace has the tables, the transactions of a known connection are checked this rarely. */
const ONE_COPY_MS = 10_000;
/** How long a transaction waits for another connection. Transactions may be holding all of them. */
const LEARN_MAX_MS = 2000;

const differ = (a: string | undefined, b: string | undefined): boolean => a !== undefined && b !== undefined && a !== b;
const isOtherDatabase = (a: Place, b: Place): boolean => differ(a.server, b.server) || differ(a.database, b.database);
/** Both drivers keep this object for the life of a connection, behind every wrapper. */
export const connectionOf = (client: unknown): object => Object(Object(client).connection ?? client);

export class PlaceCheck<Tx> {
  readonly #env: EngineEnv;
  readonly #queries: PlaceQueries<Tx>;
  /** The connections that lead to the right database. */
  readonly #verified = new WeakSet<object>();
  /** Where the pool's connections lead. Without `prepare()`, it is learned when a transaction is in doubt. */
  #expected: Place | undefined;
  #learning: Promise<void> | undefined;
  #uncheckedUntil: number;

  constructor(env: EngineEnv, queries: PlaceQueries<Tx>) {
    this.#env = env;
    this.#queries = queries;
    this.#uncheckedUntil = queries.isQualified ? Number.POSITIVE_INFINITY : Number.NEGATIVE_INFINITY;
  }

  /** Asks the pool where it leads. The first namespace stays, because a tenant may have left its own on a connection. */
  learn(): Promise<void> {
    this.#learning ??= this.#queries
      .ofPool()
      .then((place) => {
        this.#expected = { ...place, namespace: this.#expected?.namespace ?? place.namespace };
      })
      .finally(() => {
        this.#learning = undefined;
      });
    return this.#learning;
  }

  /** Adds the check to the methods that store work in a transaction. */
  protect({ outboxes, queues, streams }: Required<Pick<Backend<Tx>, 'outboxes' | 'queues' | 'streams'>>): void {
    const send = outboxes.append.bind(outboxes);
    const add = queues.add.bind(queues);
    const append = streams.append.bind(streams);
    outboxes.append = (tx, outbox, messages) => this.#around(tx, () => send(tx, outbox, messages));
    queues.add = (queue, jobs, tx) => this.#around(tx, () => add(queue, jobs, tx));
    streams.append = (stream, events, tx) => this.#around(tx, () => append(stream, events, tx));
  }

  /** The write does not wait for the check, and therefore keeps its place among the application's statements. */
  #around<T>(tx: Tx | undefined, write: () => Promise<T>): Promise<T> {
    if (tx === undefined) return write();
    const connection = connectionOf(tx);
    if (!this.#verified.has(connection) && this.#queries.owns(connection)) this.#verified.add(connection);
    if (this.#verified.has(connection) && this.#env.clock.monotonic() < this.#uncheckedUntil) return write();
    // The query fails if concurrent code has ended the transaction, and then a refusal would come too late.
    const ask = (): Promise<Place | undefined> => this.#queries.ofTransaction(tx).catch(() => undefined);
    const asked = this.#queries.pipelines?.(tx) === true ? ask() : undefined;
    return write().then(async (result) => {
      const found = await (asked ?? ask());
      if (found !== undefined) await this.#check(tx, connection, found);
      return result;
    });
  }

  async #check(tx: Tx, connection: object, found: Place): Promise<void> {
    const isVerified = this.#verified.has(connection);
    if (!(isVerified && found.copies === 1)) {
      const expected = await this.#expectedPlace(tx, found, isVerified);
      if (expected === undefined) return;
      if (!isVerified && isOtherDatabase(found, expected)) throw refusal(otherDatabase(found, expected));
      if (differ(found.namespace, expected.namespace))
        throw refusal(this.#queries.otherNamespace(found.namespace!, expected.namespace!));
      this.#verified.add(connection);
    }
    const now = this.#env.clock.monotonic();
    if (now < this.#uncheckedUntil || (found.copies ?? this.#expected?.copies) !== 1) return;
    this.#uncheckedUntil = now + ONE_COPY_MS;
    if (found.copies === undefined) this.#learnInBackground();
  }

  /** Undefined if no other connection can tell, and nothing suggests that `tx` is in the wrong place. */
  async #expectedPlace(tx: Tx, found: Place, isVerified: boolean): Promise<Place | undefined> {
    const known = this.#expected;
    const isComplete = known !== undefined && (this.#queries.isQualified || known.namespace !== undefined);
    // A restart or a failover also changes the server, so the pool is asked again before that is refused.
    if (isComplete && (isVerified || !differ(found.server, known.server))) return known;
    const isSuspect = isComplete || (found.copies ?? 1) > 1;
    const inUse = this.#queries.connectionsInUse();
    if (inUse !== undefined && !isSuspect) return void this.#learnInBackground();
    // The transaction has the client's only connection, and so shows where that leads.
    if (inUse === 'only' && (isComplete || (await this.#queries.hasDefaultNamespace?.(tx)) === true))
      return known && { ...known, server: found.server };
    try {
      await withTimeout(this.#env, LEARN_MAX_MS, 'reading the name of the database', () => this.learn());
      return this.#expected;
    } catch (cause) {
      if (!isSuspect) return undefined;
      const message =
        "tx may lead to another copy of Quorate's tables, and no other connection could tell which is this coordinator's: roll back, and call prepare() at startup";
      throw new EngineError('unavailable', message, { cause });
    }
  }

  #learnInBackground(): void {
    // The next transaction that is in doubt tries again.
    this.learn().catch(() => {});
  }
}

function otherDatabase(found: Place, expected: Place): string {
  const where = differ(found.database, expected.database)
    ? `in the database ${found.database}, but this coordinator uses ${expected.database}`
    : 'on another server than this coordinator';
  return `tx is a transaction ${where}: roll back, and use a coordinator on the database of the transaction`;
}

/** The write is part of the transaction, which the application may still commit. */
const refusal = (message: string): EngineError => new EngineError('invalid-argument', message, { outcome: 'unknown' });
