/** How to reach the two sides of a copy. Both speak etcd's protocol, so either can be the source. */
import { type ConnectionOptions, checkServerIdentity } from 'node:tls';
import type { Client } from '@quorate/cluster/client';
import type { EtcdCredentials, EtcdDataOptions } from '@quorate/engines/etcd';
import { Credentials } from '@quorate/env/node';
import { type LoginFlags, loginOf, passwordIn, warnOfCommandLine } from '../client/login.ts';
import { tlsOf } from '../commands/support/tls-flags.ts';
import { SettingsError } from '../config/settings-error.ts';
import type { ClientTlsFlags } from '../config/tls-settings.ts';
import { TransferError } from './transfer-error.ts';

export interface EtcdFlags {
  readonly etcdCa?: string;
  readonly etcdCert?: string;
  readonly etcdKey?: string;
  readonly etcdUser?: string;
  readonly etcdPasswordFile?: string;
}

/** `urls`: with commas. */
export async function etcdAt(urls: string, flags: EtcdFlags): Promise<EtcdDataOptions> {
  const endpoints = urls.split(',').filter((url) => url.trim() !== '');
  const { etcdCa: ca, etcdCert: cert, etcdKey: key } = flags;
  const isGiven = [ca, cert, key].some((each) => each !== undefined);
  using credentials = isGiven ? await Credentials.open({ ca, cert, key }) : undefined;
  return { endpoints, tls: credentials?.contextOptions, credentials: etcdLoginOf(flags) };
}

/** As etcdctl takes it: the variable may hold both, with a colon between. */
function etcdLoginOf({ etcdUser: user, etcdPasswordFile: file }: EtcdFlags): EtcdCredentials | undefined {
  if (user === undefined) return undefined;
  const [username = '', ...rest] = user.split(':');
  if (file !== undefined) return { username, password: passwordIn(file) };
  const password = rest.length > 0 ? rest.join(':') : process.env['ETCDCTL_PASSWORD'];
  if (rest.length > 0) warnOfCommandLine(user, 'ETCDCTL_USER', 'ETCDCTL_PASSWORD');
  if (password !== undefined) return { username, password };
  throw new SettingsError(`etcdUser ${username} needs a password: set ETCDCTL_PASSWORD, or name a file that holds it`);
}

/** With the name and the certificates that the command itself uses. */
export async function ownAddress(
  client: Client,
  flags: ClientTlsFlags & LoginFlags,
  signal: AbortSignal,
): Promise<EtcdDataOptions> {
  const endpoints = (await client.cluster.members({ signal })).flatMap(({ clientUrls }) => clientUrls);
  if (endpoints.length === 0) {
    const advice = 'by which data is copied: give them an address for it, with --etcd-port';
    throw new TransferError(`no member of this cluster serves etcd's protocol, ${advice}`);
  }
  const login = loginOf(flags, process.env);
  const credentials = login && { username: login.user, password: login.password };
  const tls = await ownTls(flags);
  return tls === undefined ? { endpoints, credentials } : { endpoints, credentials, tls };
}

/** For any port of the cluster's own nodes; undefined when no certificates are given. */
export async function ownTls(flags: ClientTlsFlags): Promise<ConnectionOptions | undefined> {
  const options = tlsOf(flags);
  if (options === undefined) return undefined;
  using own = await Credentials.open(options);
  return { ...own.contextOptions, ...identityCheck(options.names ?? []) };
}

/** By the names that are given, instead of the address that is called. */
function identityCheck(names: readonly string[]): ConnectionOptions {
  if (names.length === 0) return {};
  return {
    checkServerIdentity: (host, certificate) =>
      names.some((name) => checkServerIdentity(name, certificate) === undefined)
        ? undefined
        : checkServerIdentity(host, certificate),
  };
}
