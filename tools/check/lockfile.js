/**
 * The parts of package-lock.json that are used here.
 *
 * @typedef {{ version?: string, dev?: boolean, license?: string, engines?: object, optionalDependencies?:
 * Record<string, string> }} Entry
 * @typedef {{ packages: Record<string, Entry> }} Lockfile
 * @typedef {{ readonly path: string, readonly version: string, readonly of: Entry }} Missing
 */

/** Matches the operating system, CPU and ABI in a name such as `@scope/cli-linux-x64-musl`. */
const PLATFORM =
  /-(?<os>aix|android|darwin|freebsd|linux|netbsd|openbsd|openharmony|sunos|win32)-(?<cpu>[a-z0-9]+)(?:-(?<abi>[a-z]+))?$/;

/**
 * Returns the optional platform packages that the lock file needs but does not list. Optional packages without a
 * platform, such as WebAssembly builds, are ignored because npm would install them.
 *
 * @param {Lockfile} lock
 * @returns {Missing[]}
 */
export function missingIn(lock) {
  return Object.entries(lock.packages).flatMap(([path, entry]) =>
    Object.entries(entry.optionalDependencies ?? {})
      .filter(([name]) => PLATFORM.test(name) && !isListed(lock, path, name))
      .map(([name, version]) => ({ path: `node_modules/${name}`, version, of: entry })),
  );
}

/**
 * Whether `name` is listed in the `node_modules` of the package at `path`, or of any parent.
 *
 * @param {Lockfile} lock
 * @param {string} path
 * @param {string} name
 */
function isListed(lock, path, name) {
  for (let folder = path; ; folder = folder.slice(0, Math.max(0, folder.lastIndexOf('/node_modules/')))) {
    if (lock.packages[folder === '' ? `node_modules/${name}` : `${folder}/node_modules/${name}`] !== undefined)
      return true;
    if (folder === '') return false;
  }
}

/**
 * Returns the lock file with the missing platform packages added.
 *
 * @param {Lockfile} lock
 * @returns {Lockfile}
 */
export function completed(lock) {
  const added = missingIn(lock).map(
    ({ path, version, of }) => /** @type {const} */ ([path, entryOf(path, version, of)]),
  );
  const entries = [...Object.entries(lock.packages), ...added].sort(([a], [b]) => a.localeCompare(b, 'en'));
  return { ...lock, packages: Object.fromEntries(entries) };
}

/**
 * @param {string} path
 * @param {string} version
 * @param {Entry} of
 * @returns {Entry}
 */
function entryOf(path, version, of) {
  const { os, cpu, abi } = PLATFORM.exec(path)?.groups ?? {};
  const libc = os !== 'linux' ? {} : { libc: [/^musl/.test(abi ?? '') ? 'musl' : 'glibc'] };
  return {
    version,
    ...{ cpu: [cpu] },
    ...(of.dev === undefined ? {} : { dev: of.dev }),
    ...libc,
    ...(of.license === undefined ? {} : { license: of.license }),
    ...{ optional: true, os: [os] },
    ...(of.engines === undefined ? {} : { engines: of.engines }),
  };
}
