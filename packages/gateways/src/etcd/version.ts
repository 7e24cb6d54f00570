/**
 * The etcd version reported to clients by default. Some clients select features by it, and some parse all three parts
 * as numbers. Quorate's own version is in `/status`.
 */
export const ETCD_VERSION: string = '3.5.33';

/** The etcd version recorded in snapshots. Later versions can read them too. */
export const STORED_VERSION: string = '3.4.0';

/** @throws TypeError unless `version` is 3.4.0 or a later 3.x version. */
export function checkEtcdVersion(version: string): void {
  const [, minor] = /^3\.(\d{1,2})\.\d{1,3}$/.exec(version) ?? [];
  if (minor === undefined || Number(minor) < 4)
    throw new TypeError(
      `etcdVersion: expected 3.4.0 or later, such as ${ETCD_VERSION}, got ${JSON.stringify(version)}`,
    );
}

/** Returns the cluster version, which omits the patch level: `3.5.33` becomes `3.5.0`. */
export const clusterVersionOf = (version: string): string => version.replace(/\d+$/, '0');
