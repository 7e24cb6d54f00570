/** Finds the database drivers that the application has installed. Quorate depends on none of them. */
import { join } from 'node:path';

/** A package that was found, and the `require` that loads it. */
export interface InstalledPackage {
  readonly name: string;
  /** Whether this process has loaded it already. */
  readonly isLoaded: boolean;
  load(): unknown;
}

/** Where packages are resolved: first in the current directory, then next to Quorate. */
const defaultOrigins = (): readonly string[] => [join(process.cwd(), 'package.json'), import.meta.url];

/** Not imported by name, because bundlers warn about a `createRequire` whose argument they cannot evaluate. */
export const requireFrom = (origin: string): NodeJS.Require =>
  process.getBuiltinModule('node:module').createRequire(origin);

/** Returns the first of these packages that is installed, without loading it. */
export function findInstalled(
  names: readonly string[],
  origins: readonly string[] = defaultOrigins(),
): InstalledPackage | undefined {
  for (const origin of origins) {
    for (const name of names) {
      try {
        const require = requireFrom(origin);
        const path = require.resolve(name);
        return { name, isLoaded: path in require.cache, load: () => require(path) };
      } catch {
        // It is not installed here, or a bundler has removed `import.meta.url`.
      }
    }
  }
  return undefined;
}
