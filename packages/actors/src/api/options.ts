import {
  checkAbove,
  checkFrom,
  invalid,
  knownOptions,
  type Names,
  type StopOptions,
  shown,
} from '@quorate/engines/internal';
import type { TlsOptions } from '@quorate/env/node';
import type { NetworkSettings } from '../calls/network.ts';
import { NAME } from '../runtime/keys.ts';
import type { Settings } from '../runtime/scope.ts';

/** Options of {@link startActors}. */
export interface ActorsOptions extends StopOptions {
  /** Separates independent sets of processes and actors in one database. Default `default`. */
  readonly group?: string | undefined;
  /** The address on which the other processes call this one. Default `127.0.0.1`, which suits one machine. */
  readonly host?: string | undefined;
  /** The port to listen on. By default, the system chooses one. */
  readonly port?: number | undefined;
  /** The `host` or `host:port` at which the others reach this process, if it differs. Required with `0.0.0.0`. */
  readonly advertise?: string | undefined;
  /**
   * Certificates for the connections between processes, or false for neither encryption nor authentication. By default,
   * they use TLS with a pre-shared key that is stored in the backend.
   */
  readonly tls?: TlsOptions | false | undefined;
  /** The number of shards, from 1 to 1,024. It is fixed when the group first starts. Default 256. */
  readonly shards?: number | undefined;
  /**
   * How long the actors of a crashed process stay unavailable, in milliseconds. At least 500. Default 10,000.
   *
   * On a backend without a clock, such as etcd, the next process waits this long from its own start. A process that no
   * other can reach gives up its shards after twice this time.
   */
  readonly ttlMs?: number | undefined;
  /** How long a call or an alarm may take, including retries, in milliseconds. Default 30,000. */
  readonly timeoutMs?: number | undefined;
  /**
   * How long a moving shard waits for running handlers before it abandons them, in milliseconds. Default 5,000, or
   * during a shutdown its whole timeout.
   *
   * The changes of an abandoned handler are discarded, its further calls fail with `lease-lost`, and its call runs
   * again on the new owner.
   */
  readonly handOverMs?: number | undefined;
  /** An actor leaves memory after it has been idle for this many milliseconds. Default 120,000. */
  readonly idleMs?: number | undefined;
  /** The maximum number of actors in the memory of this process. Default 100,000. */
  readonly activeMax?: number | undefined;
  /**
   * Idle actors leave memory while the stored size of those in memory exceeds this. By default it is 256 MiB, and they
   * also leave while actors and caches together use more than a quarter of the heap.
   */
  readonly memoryBytesMax?: number | undefined;
  /** The maximum number of unanswered calls to one actor, up to 10,000. Default 1,000. */
  readonly mailboxMax?: number | undefined;
  /**
   * The maximum size of a state, a result or a list of arguments as JSON, up to 4 MiB. Default 256 KiB.
   *
   * It also bounds an actor's undelivered messages, and the arguments of its alarms. Text that is not ASCII takes up to
   * three times its size in the backend.
   */
  readonly valueBytesMax?: number | undefined;
  /**
   * After this many consecutive failures of one sender's messages, a failing message is retried separately, and later
   * ones overtake it. With `Infinity`, they wait until it succeeds. Default 9, which takes one or two minutes.
   */
  readonly deferAfterFailures?: number | undefined;
  /** If true, this process calls actors but hosts none. It opens no port, and ignores `shards`. Default false. */
  readonly clientOnly?: boolean | undefined;
}

const OPTIONS: Names<ActorsOptions> = {
  group: true,
  host: true,
  port: true,
  advertise: true,
  tls: true,
  shards: true,
  ttlMs: true,
  timeoutMs: true,
  handOverMs: true,
  idleMs: true,
  activeMax: true,
  memoryBytesMax: true,
  mailboxMax: true,
  valueBytesMax: true,
  deferAfterFailures: true,
  clientOnly: true,
  signal: true,
};

const KIB = 1024;

function checkInteger(name: string, value: number, min: number, max: number): number {
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  throw invalid(`${name} must be an integer from ${min} to ${max}, not ${shown(value)}`);
}

export function checkGroup(group: string): string {
  if (typeof group === 'string' && NAME.test(group)) return group;
  throw invalid(`group must be 1 to 64 letters, digits, _ or -, not ${shown(group)}`);
}

export function settingsOf(given: ActorsOptions): Settings {
  const options = knownOptions('startActors', given, OPTIONS);
  const { clientOnly = false, deferAfterFailures = 9 } = options;
  if (typeof clientOnly !== 'boolean') throw invalid(`clientOnly must be true or false, not ${shown(clientOnly)}`);
  return {
    group: checkGroup(options.group ?? 'default'),
    shards: checkInteger('shards', options.shards ?? 256, 1, 1024),
    leaseMs: checkFrom('ttlMs', options.ttlMs ?? 10_000, 500),
    timeoutMs: checkAbove('timeoutMs', options.timeoutMs ?? 30_000, 0),
    handOverMs: checkFrom('handOverMs', options.handOverMs ?? 5000, 0),
    limitsShutdown: options.handOverMs !== undefined,
    idleMs: checkAbove('idleMs', options.idleMs ?? 120_000, 0),
    activeMax: checkInteger('activeMax', options.activeMax ?? 100_000, 1, 10_000_000),
    memoryBytesMax: checkAbove('memoryBytesMax', options.memoryBytesMax ?? 256 * KIB * KIB, 0),
    mailboxMax: checkInteger('mailboxMax', options.mailboxMax ?? 1000, 1, 10_000),
    sharesMemory: options.memoryBytesMax === undefined,
    valueBytesMax: checkInteger('valueBytesMax', options.valueBytesMax ?? 256 * KIB, 1, 4 * KIB * KIB),
    deferAfterFailures:
      deferAfterFailures === Number.POSITIVE_INFINITY
        ? deferAfterFailures
        : checkInteger('deferAfterFailures', deferAfterFailures, 1, 1_000_000),
    clientOnly,
  };
}

export function networkSettingsOf({ host = '127.0.0.1', port = 0, advertise, tls }: ActorsOptions): NetworkSettings {
  if (typeof host !== 'string' || host === '')
    throw invalid(`host must be a host name or an IP address, not ${shown(host)}`);
  if (tls !== undefined && tls !== false && (typeof tls !== 'object' || tls === null))
    throw invalid(`tls must be an object with certificates, or false, not ${shown(tls)}`);
  const listen = { host, port: checkInteger('port', port, 0, 65_535) };
  const advertised = advertise === undefined ? { host, port: undefined } : addressIn(advertise);
  if (advertised.host === '0.0.0.0' || advertised.host === '::')
    throw invalid(`other processes cannot connect to ${advertised.host}: set advertise to an address of this machine`);
  return { listen, advertise: advertised, tls };
}

function addressIn(text: string): NetworkSettings['advertise'] {
  const match =
    typeof text === 'string'
      ? /^(?:\[([\da-f:.]+)\]|([\w.-]+))(?::(\d+))?$|^([\da-f]*:[\da-f]*:[\da-f:.]*)$/i.exec(text)
      : null;
  if (match === null) throw invalid(`advertise must be a host or host:port, not ${shown(text)}`);
  const [, bracketed, name, port, bare] = match;
  return {
    host: (bracketed ?? name ?? bare)!,
    port: port === undefined ? undefined : checkInteger('the port in advertise', Number(port), 1, 65_535),
  };
}
