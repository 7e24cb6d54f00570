import type { ConnectionOptions } from 'node:tls';
import { Coordinator } from '../../coordinator.ts';
import type { Backend, Guarantees, LeaseStore, LogStore, RecordStore } from '../../ports/backend.ts';
import { Precondition } from '../../runtime/async/precondition.ts';
import { invalid, shown, shownAddress } from '../../runtime/errors/engine-error.ts';
import { BACKEND_OPTIONS, type BackendOptions } from '../../runtime/options.ts';
import { processEnv } from '../../runtime/process/process-env.ts';
import { randomId } from '../../runtime/random-id.ts';
import { checkAbove, checkFrom, checkKnown, type Names } from '../../runtime/validation/arguments.ts';
import { AddressBook } from '../net/address-book.ts';
import { SweptRecords } from '../support/swept-records.ts';
import type { Address } from './connection.ts';
import { checkOneEnsemble } from './one-ensemble.ts';
import { type Ensemble, Sessions } from './session.ts';
import { ZooKeeperLeases } from './zookeeper-leases.ts';
import { ZooKeeperLogs, ZooKeeperRecords } from './zookeeper-store.ts';

/**
 * The time within which a follower is pinged, as a fraction of the shortest session, which is two ticks: half a tick,
 * plus a margin.
 */
const REPORT_FRACTION = 0.3;
/**
 * How long a session may be idle before it reconnects. A lease needs most of its session's timeout, and other requests
 * only a moment.
 */
const [LEASES_IDLE_PART, DATA_IDLE_PART] = [0.25, 0.8];
const USUAL_MAX_BYTES = 0xfffff;
/** Reserved in each request for its paths. With the default limit, a million bytes remain. */
const SPARE_BYTES = USUAL_MAX_BYTES - 1_000_000;

const OPTIONS: Names<ZooKeeperOptions> = {
  endpoints: true,
  digest: true,
  tls: true,
  prefix: true,
  ttlMinMs: true,
  requestMaxBytes: true,
  ...BACKEND_OPTIONS,
};

/** Options of {@link zookeeper}. */
export interface ZooKeeperOptions extends BackendOptions {
  /** The servers as `host:port`. If one does not respond, the next is tried. Required. */
  readonly endpoints: readonly string[];
  /** Digest credentials as `name:password`. Nodes that Quorate creates then belong to that user. None by default. */
  readonly digest?: string;
  /**
   * TLS options for the servers' `secureClientPort`, as for `tls.connect`. `{}` trusts the default CAs of Node.js. By
   * default TLS is off.
   */
  readonly tls?: ConnectionOptions;
  /** The path under which all nodes are created. Default `/quorate`. */
  readonly prefix?: string;
  /** The servers' `minSessionTimeout`, in milliseconds. Default 4,000. */
  readonly ttlMinMs?: number;
  /** The servers' `jute.maxbuffer`, in bytes, at least 65,535. Default 1,048,575. */
  readonly requestMaxBytes?: number;
}

/** The backend behind {@link zookeeper}. It has no rate limits, because every call would need a quorum write. */
export class ZooKeeperBackend implements Backend {
  readonly name = 'zookeeper';
  readonly guarantees: Guarantees;
  readonly leases: LeaseStore;
  readonly records: RecordStore;
  readonly logs: LogStore;
  readonly #records: SweptRecords;
  readonly #sessions: readonly Sessions[];

  constructor(options: ZooKeeperOptions) {
    checkKnown('zookeeper', options, OPTIONS);
    const { endpoints, digest, tls, prefix = '/quorate', ttlMinMs = 4000, env = processEnv() } = options;
    if (typeof prefix !== 'string' || !/^(?:\/[\w=%-]+)+$/.test(prefix))
      throw invalid(`prefix must be a path such as /quorate, of letters, digits, _ and -, not ${shown(prefix)}`);
    if (digest !== undefined && !/^[^:]+:./.test(digest)) throw invalid('digest must be name:password');
    checkAbove('ttlMinMs', ttlMinMs, 0);
    const requestMaxBytes = checkFrom('requestMaxBytes', options.requestMaxBytes ?? USUAL_MAX_BYTES, 0xffff);
    const largeBytes = Math.min(requestMaxBytes, USUAL_MAX_BYTES) - SPARE_BYTES;
    this.guarantees = { guard: 'same-store', afterFailover: 'kept', waiters: 'fair', watch: 'hint', ttlMinMs };
    const oneEnsemble = new Precondition(() => checkOneEnsemble(access, prefix));
    const access: Ensemble = {
      addresses: addressesIn(endpoints),
      book: new AddressBook(),
      digest,
      tls: tls || undefined,
      requestMaxBytes,
      prefix,
      check: () => oneEnsemble.check(),
      seen: { zxid: 0n },
    };
    const timing = { clock: env.clock, reportMs: ttlMinMs * REPORT_FRACTION };
    const sessions = (idlePart: number): Sessions => new Sessions(access, { ...timing, idlePart });
    // Separate sessions, so that writing data cannot keep an unrenewed lease alive.
    const [ofLeases, ofData, ofLarge] = [
      sessions(LEASES_IDLE_PART),
      sessions(DATA_IDLE_PART),
      sessions(DATA_IDLE_PART),
    ];
    this.#sessions = [ofLeases, ofData, ofLarge];
    const leases = new ZooKeeperLeases(ofLeases, prefix, env.clock, largeBytes);
    const place = { sessions: ofData, ofLarge, largeBytes, leases, prefix, drawId: () => randomId(env) };
    this.leases = leases;
    this.#records = new SweptRecords(new ZooKeeperRecords(place), env);
    this.records = this.#records;
    this.logs = new ZooKeeperLogs(place);
  }

  disconnect(): void {
    this.#records.stopSweep();
    for (const sessions of this.#sessions) sessions.disconnect();
  }
}

/**
 * Creates a coordinator on ZooKeeper 3.5 or later. It connects on first use, and idle connections do not keep the
 * process alive.
 *
 * Servers log its reconnections as `EndOfStreamException`. To silence that, set their `NIOServerCnxn` logger to
 * `ERROR`.
 *
 * @example
 * const shared = zookeeper({ endpoints: ['127.0.0.1:2181'] });
 */
export function zookeeper(options: ZooKeeperOptions): Coordinator {
  if (typeof options !== 'object' || options === null)
    throw invalid("zookeeper() needs an options object: zookeeper({ endpoints: ['127.0.0.1:2181'] })");
  return new Coordinator(new ZooKeeperBackend(options), options.env ?? processEnv(), undefined, options);
}

function addressesIn(endpoints: readonly string[]): readonly Address[] {
  if (!Array.isArray(endpoints) || endpoints.length === 0)
    throw invalid(`endpoints must be an array of addresses such as 127.0.0.1:2181, not ${shownAddress(endpoints)}`);
  return endpoints.map((endpoint) => {
    const [, host, port] = /^(\[[0-9a-f:.]+\]|[^:/\s]+):(\d{1,5})$/i.exec(String(endpoint)) ?? [];
    const advice = /:\d+\//.test(String(endpoint)) ? ': pass the path as prefix' : '';
    if (host === undefined)
      throw invalid(`endpoints must contain addresses such as 127.0.0.1:2181, not ${shownAddress(endpoint)}${advice}`);
    return { host: host.replace(/^\[|\]$/g, ''), port: Number(port) };
  });
}
