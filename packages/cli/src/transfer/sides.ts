/** Connection options for both sides of a transfer. Both use the etcd protocol, so either can be the source. */
import { type ConnectionOptions, checkServerIdentity } from 'node:tls';
import type { Client } from '@quorate/cluster/client';
import type { EtcdCredentials, EtcdDataOptions } from '@quorate/engines/etcd';
import { Credentials } from '@quorate/env/node';
import { type LoginFlags, loginOf, passwordIn, warnOfCommandLine } from 'quorate/internal/client/login';
import { SettingsError } from 'quorate/internal/config/settings-error';
import type { ClientTlsFlags } from 'quorate/internal/config/tls-settings';
import { refuseGarbledVariables } from 'quorate/internal/config/variables';
import { tlsOf } from '../commands/support/tls-flags.ts';
import { TransferError } from './transfer-error.ts';

export interface EtcdFlags {
  readonly etcdCa?: string;
  readonly etcdCert?: string;
  readonly etcdKey?: string;
  readonly etcdUser?: string;
  readonly etcdPasswordFile?: string;
}

/** Builds the connection options for etcd from comma-separated URLs and the `--etcd-*` flags. */
export async function etcdAt(urls: string, flags: EtcdFlags): Promise<EtcdDataOptions> {
  const endpoints = urls.split(',').filter((url) => url.trim() !== '');
  const { etcdCa: ca, etcdCert: cert, etcdKey: key } = flags;
  const isGiven = [ca, cert, key].some((each) => each !== undefined);
  using credentials = isGiven ? await Credentials.open({ ca, cert, key }) : undefined;
  return { endpoints, tls: credentials?.contextOptions, credentials: etcdLoginOf(flags) };
}

/** As in etcdctl, the user may be given as `name:password`. */
function etcdLoginOf({ etcdUser: user, etcdPasswordFile: file }: EtcdFlags): EtcdCredentials | undefined {
  if (user === undefined) return undefined;
  const [username = '', ...rest] = user.split(':');
  if (file !== undefined) return { username, password: passwordIn(file) };
  refuseGarbledVariables(process.env, ['ETCDCTL_PASSWORD']);
  const password = rest.length > 0 ? rest.join(':') : process.env['ETCDCTL_PASSWORD'];
  if (rest.length > 0) warnOfCommandLine(user, 'ETCDCTL_USER', 'ETCDCTL_PASSWORD');
  if (password !== undefined) return { username, password };
  throw new SettingsError(`etcdUser ${username} needs a password: set ETCDCTL_PASSWORD or pass --etcd-password-file`);
}

/** Builds the connection options for this cluster's etcd API, with the command's own login and certificates. */
export async function ownAddress(
  client: Client,
  flags: ClientTlsFlags & LoginFlags,
  signal: AbortSignal,
): Promise<EtcdDataOptions> {
  const endpoints = (await client.cluster.members({ signal })).flatMap(({ clientUrls }) => clientUrls);
  if (endpoints.length === 0) {
    const advice = 'which is needed to copy data: start them with --etcd-port';
    throw new TransferError(`no member of this cluster serves the etcd API, ${advice}`);
  }
  const login = loginOf(flags, process.env);
  const credentials = login && { username: login.user, password: login.password };
  const tls = await ownTls(flags);
  return tls === undefined ? { endpoints, credentials } : { endpoints, credentials, tls };
}

/** Returns TLS options for any port of this cluster's nodes, or undefined if no certificates are configured. */
export async function ownTls(flags: ClientTlsFlags): Promise<ConnectionOptions | undefined> {
  const options = tlsOf(flags);
  if (options === undefined) return undefined;
  using own = await Credentials.open(options);
  return { ...own.contextOptions, ...identityCheck(options.names ?? []) };
}

/** Accepts a server certificate that matches one of `names`, as well as one that matches the host. */
function identityCheck(names: readonly string[]): ConnectionOptions {
  if (names.length === 0) return {};
  return {
    checkServerIdentity: (host, certificate) =>
      names.some((name) => checkServerIdentity(name, certificate) === undefined)
        ? undefined
        : checkServerIdentity(host, certificate),
  };
}
