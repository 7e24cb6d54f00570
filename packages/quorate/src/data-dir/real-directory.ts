import { realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';

/** Without the links that lead to it, which a deployment may remove while a node runs. It need not exist yet. */
export function realDirectory(given: string): string {
  const path = resolve(given);
  try {
    return realpathSync(path);
  } catch {
    return dirname(path) === path ? path : join(realDirectory(dirname(path)), basename(path));
  }
}
