/** What the functions that open each kind of backend receive and return. */

import type { QuorateClient } from '../backends/quorate/client.ts';
import { findInstalled } from '../backends/support/drivers/installed.ts';
import type { Coordinator } from '../coordinator.ts';
import type { BackendOptions } from '../runtime/options.ts';
import { OpenError } from './url.ts';

/** A client library loaded at run time. It is untyped because its type declarations may not be installed. */
// biome-ignore lint/suspicious/noExplicitAny: whichever client the application has
export type Module = any;

/** The contents of PEM files, and other options of `tls.connect()`. */
export interface BackendTls {
  /** The trusted CA certificates. */
  readonly ca?: string;
  /** The client's certificate. */
  readonly cert?: string;
  /** The private key of `cert`. */
  readonly key?: string;
  /** The name that the server's certificate must have. Default: the host in the URL. */
  readonly servername?: string;
  /** Trusts an intermediate CA without its root. */
  readonly allowPartialTrustChain?: true;
}

export interface ClusterAddress {
  readonly endpoints: readonly string[];
  readonly timeoutMs: number;
  readonly user?: string;
  readonly password?: string;
}

/** Set by the command line, which uses few connections and must leave no waiting session behind. */
export interface CommandAccess {
  /** Whether the command outlasts outages, so that its client must reconnect. */
  readonly isLongRunning: boolean;
  /** Connects with the command's TLS files and login. */
  connectToCluster(address: ClusterAddress): Promise<QuorateClient & { close(): unknown }>;
}

/** The options that accept a server which its backend would refuse. A URL can have each as a parameter instead. */
export interface ServerRisks {
  /** On Redis: `refuse`, `warn` or `accept` a server that evicts keys. Default `refuse`. */
  readonly eviction?: 'refuse' | 'warn' | 'accept';
  /** On Redis: `refuse` or `accept` work on a server that would lose it in a crash. Default `refuse`. */
  readonly persistence?: 'refuse' | 'accept';
  /** On MySQL: declares that all instances connect to the same member of a multi-primary cluster. Default false. */
  readonly singleWriter?: boolean;
}

export interface Access {
  readonly url: URL;
  /** The schema, database or key prefix. */
  readonly prefix: string | undefined;
  readonly timeoutMs: number;
  readonly tls: BackendTls | undefined;
  readonly command: CommandAccess | undefined;
  readonly options: BackendOptions;
  readonly risks: ServerRisks;
}

export interface Opened {
  readonly shared: Coordinator<unknown>;
  /** Closes the client, if the coordinator does not own it already. */
  close?(): unknown;
}

/** Loads the first of these packages that is installed, and returns its name and exports. */
export function installed(names: readonly string[], origins?: readonly string[]): [string, Module] {
  const found = findInstalled(names, origins);
  if (found !== undefined) return [found.name, found.load()];
  const [first, ...others] = names.map((name) => name.replace(/\/.*/, ''));
  const or = others.length === 0 ? '' : `, or ${others.join(' or ')}`;
  const message = `no client for this backend is installed: run npm install ${first}${or}, or start in your application's directory. If the application is bundled, the bundler has left the client out: import it yourself, and pass a client to the backend's function, such as postgres(pool)`;
  throw new OpenError(message, 'unsupported');
}
