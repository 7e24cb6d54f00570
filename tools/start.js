/** `npm start`: bundles the web pages, and runs `quorate dev` with the sample shop. Arguments go to that command. */
import { fork } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { enableCompileCache, flushCompileCache } from 'node:module';

// Extra CA certificates slow the start of every process, and the shop connects to no other host.
if (!process.argv.some((arg) => arg.startsWith('--app'))) delete process.env['NODE_EXTRA_CA_CERTS'];

// Each of the six processes would strip the types of the same files. Two processes do it once, into a shared cache.
process.env['NODE_COMPILE_CACHE'] ??= enableCompileCache().directory ?? '';
const features = fork(new URL(import.meta.resolve('@quorate/cli/commands/dashboard/dashboard-command')));
const { buildDashboard } = await import('./lab/dashboard.js');
const [{ main }] = await Promise.all([
  import('@quorate/cli/main'),
  import('@quorate/cli/commands/server/serve'),
  once(features, 'exit'),
  buildDashboard(),
]);
flushCompileCache();

// The lab's pages would delay the start by seconds, and neither the shop nor its dashboard needs them.
subscribe('quorate.dev.ready', () => fork(new URL('build/main.js', import.meta.url), ['--pages']));

await main([...process.argv.slice(0, 2), 'dev', '--app', 'examples/orders/demo.ts', ...process.argv.slice(2)]);
