import { fileURLToPath } from 'node:url';

const isBuilt = ['integration', 'long'].includes(process.env['QUORATE_TEST_TIER'] ?? '');

/**
 * The script of the `quorate` command, for tests.
 *
 * The slower tiers start it thousands of times, so they use the package's bundle, which starts several times faster
 * than the sources. Their npm scripts build it first.
 */
export const COMMAND: string = fileURLToPath(
  new URL(isBuilt ? './bundled-command.js' : '../../packages/quorate/bin/quorate.js', import.meta.url),
);
